// What agents share: an older agent can read all of it until the level has risen.
import { FLOOR_LEVEL } from '@reknit/base';
import { NO_STORE, type StoreClient } from '@reknit/model';
import { createWorld } from '@reknit/runtime/simulated';
import { beforeEach, expect, it } from 'vitest';
import { nextFormats } from '../../../../tests/support/next-formats.js';
import { AgentsLevel } from '../src/state/agents-level.js';
import { sharedRecords } from '../src/state/shared-records.js';

const next = nextFormats('reknit/incidents/');
const RELEASED = next.released;
beforeEach(() => next.learn());

const options = { timeoutMs: 1000 };

function storeAt(level: number): { readonly store: StoreClient; readonly written: string[] } {
  const written: string[] = [];
  const put = (_: unknown, key: string): Promise<void> => Promise.resolve(void written.push(key));
  return {
    store: sharedRecords(
      { ...NO_STORE, put },
      { inUse: () => level, hasReachedFloor: true, requireFloor: () => Promise.resolve() },
    ),
    written,
  };
}

it('a record in a new format, or of a new kind, is refused before it is sent, until the level has risen', async () => {
  const record = JSON.stringify({ format: 2, id: 'i' });
  const old = storeAt(RELEASED);
  expect(() => old.store.put('_system', 'reknit/incidents/i', record, options)).toThrow(/once every agent reads it/);
  const write = { kind: 'put', key: 'reknit/incidents/i', value: record } as const;
  expect(() => old.store.transact('_system', { when: [], writes: [write] }, options)).toThrow(/once every agent reads it/);
  expect(() => old.store.put('_system', 'reknit/unlisted/i', '{}', options)).toThrow(/once every agent reads it/);
  await old.store.put('_system', 'reknit/incidents/i', JSON.stringify({ format: 1 }), options);
  await old.store.put('default', 'anything', record, options);
  expect(old.written).toEqual(['reknit/incidents/i', 'anything']);
  const risen = storeAt(RELEASED + 1);
  await risen.store.put('_system', 'reknit/incidents/i', record, options);
  expect(risen.written).toEqual(['reknit/incidents/i']);
});

it('an agent follows the level of the others, never back, and stands aside where they are ahead of it', async () => {
  const { clock } = createWorld({ seed: 1 }).machine('a').boot();
  let told = RELEASED + 1;
  const level = new AgentsLevel(clock, { ...NO_STORE, level: () => Promise.resolve(told) });
  expect(level.inUse()).toBe(FLOOR_LEVEL);
  await level.look(options);
  expect([level.inUse(), level.objection]).toEqual([RELEASED + 1, undefined]);
  told = RELEASED;
  await level.look(options);
  expect(level.inUse()).toBe(RELEASED + 1);
  told = RELEASED + 2;
  await level.look(options);
  expect(level.objection).toMatch(
    /the other agents use level \d+ .* this version knows up to \d+: use the version that they use/,
  );
});

it('an agent shares no record before it has read a level at the floor, but still tests its members', async () => {
  const { clock } = createWorld({ seed: 1 }).machine('a').boot();
  const written: string[] = [];
  let answer = (): Promise<number> => Promise.reject(new Error('no answer'));
  const given = { ...NO_STORE, put: async (_: unknown, key: string) => void written.push(key), level: () => answer() };
  const level = new AgentsLevel(clock, given);
  const put = (key: string): Promise<void> => sharedRecords(given, level).put('_system', key, '{}', options);
  await expect(put('reknit/roles/db')).rejects.toThrow('no answer');
  answer = () => Promise.resolve(9);
  await expect(put('reknit/roles/db')).rejects.toMatchObject({
    kind: 'unavailable',
    message: expect.stringContaining('has level 9'),
  });
  await put('reknit/canary/n1');
  expect([written, level.inUse()]).toEqual([['reknit/canary/n1'], FLOOR_LEVEL]);
  answer = () => Promise.resolve(FLOOR_LEVEL);
  await put('reknit/roles/db');
  expect([written.at(-1), level.objection]).toEqual(['reknit/roles/db', undefined]);
});
