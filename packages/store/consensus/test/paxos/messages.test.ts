import * as fc from 'fast-check';
import { type Entry, type Index, type PaxosMessage, paxos } from '../../src/index.js';
import { afterIndex, COMMON_MESSAGES, describeCodec, index, kind, number, round } from '../support/codec.js';

const cause = fc.constantFrom('time-out', 'transfer');
const ranges = fc.array(fc.record({ first: index, last: index }), { maxLength: 5 });

/** All values in an accept were accepted at its ballot. */
const accept = fc
  .record({ part: afterIndex, rest: fc.record({ round, recovered: index, commit: index, sequence: number }) })
  .map(({ part: { prevIndex, entries }, rest }): PaxosMessage => {
    const slots = entries.map((entry): Entry => ({ ...entry, ballot: rest.round }));
    return { kind: 'accept', previous: prevIndex, entries: slots, ...rest };
  });

/** Slots lie apart, each accepted at a ballot of its own. */
const slots = fc
  .array(fc.record({ apart: fc.integer({ min: 1, max: 1000 }), ballot: round, part: afterIndex }), { maxLength: 5 })
  .map((parts) => {
    let last = 0;
    return parts.flatMap(({ apart, ballot, part }) => {
      last += apart;
      return part.entries.slice(0, 1).map((entry): Entry => ({ ...entry, index: last as Index, ballot }));
    });
  });

const message: fc.Arbitrary<PaxosMessage> = fc.oneof(
  accept,
  fc.record({ kind: kind('accepted'), round, history: round, match: index, beyond: ranges, sequence: number }),
  fc.record({ kind: kind('learn'), round, after: index, through: index }),
  fc.record({ kind: kind('prepare'), round, after: index, cause }),
  fc.record({
    kind: kind('promise'),
    round,
    after: index,
    history: round,
    decided: index,
    base: index,
    baseRound: round,
    more: fc.boolean(),
    entries: slots,
  }),
  fc.record({ kind: kind('pre-vote'), round, attempt: number, decided: index }),
  ...COMMON_MESSAGES,
);

describeCodec(paxos, message);
