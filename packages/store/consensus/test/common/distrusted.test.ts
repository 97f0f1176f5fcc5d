// A voter whose disk has lost what it had acknowledged counts for nothing, though its acknowledgement had arrived.
import { describe, expect, it } from 'vitest';
import { type Protocol, protocols } from '../../src/index.js';
import { ledByTimeout, n1, n2, n3 } from '../support/three-voters.js';

describe.each<Protocol<unknown>>(Object.values(protocols))(
  'a voter of $name whose disk has lost what it had acknowledged',
  (protocol) => {
    it('is not counted: what only it and the leader hold is decided once another holds it', () => {
      const world = ledByTimeout(protocol);
      const leader = world.member(n1).replica!;
      const before = leader.status().commit;
      world.crash(n3);
      world.propose(n1, ['a']);
      world.stabilize({ stalledDisks: [n1] });
      expect(leader.status()).toMatchObject({ role: 'leader', commit: before });
      leader.step({ kind: 'peer-distrusted', peer: n2 });
      world.crash(n2);
      world.stabilize();
      expect(leader.status()).toMatchObject({ commit: before, last: before + 1 });
      world.start(n3);
      world.connect(n1, n3);
      world.stabilize();
      expect(leader.status().commit).toBe(before + 1);
    });
  },
);
