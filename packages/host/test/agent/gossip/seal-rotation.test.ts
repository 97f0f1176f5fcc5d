import { concatBytes, utf8Encode } from '@reknit/base';
import { expect, test } from 'vitest';
import { Sealer } from '../../../src/agent/gossip/seal.js';

test('during a rotation an agent opens frames under either secret, and seals with its current one', () => {
  const [old, next, payload] = [utf8Encode('the old secret'), utf8Encode('the next secret'), utf8Encode('hello')];
  const nonces = { dialler: new Uint8Array(16), listener: new Uint8Array(16).fill(1) };
  const switched = { current: next, accepted: [next, old] };
  const opens = (from: Uint8Array | typeof switched, to: typeof from): boolean =>
    new Sealer(to, nonces, 'dialler').open(concatBytes(new Sealer(from, nonces, 'dialler').seal(payload))) !== undefined;
  expect([opens(old, switched), opens(next, switched), opens(switched, next)]).toEqual([true, true, true]);
  expect(opens(switched, old)).toBe(false);
});
