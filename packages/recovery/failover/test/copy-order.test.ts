// What `reknit copies` offers and refuses while there is no primary.
import { expect, test } from 'vitest';
import { orderCopies } from '../../engine/src/roles/copy-order.js';
import type { OrderContext } from '../../engine/src/roles/switchover-order.js';

const DETACHED = { role: 'replica', data: 'present', dataset: 'ours' };
const BY_HAND = { observation: { ...DETACHED, hasOutsideWrites: true } };
const DISCARD = { component: 'db', choice: { action: 'discard', subject: 'db-a', epoch: 1, by: 'an operator' } } as const;

function contextOf(a: object, b: object, neverPromote: readonly string[] = []): OrderContext {
  const peers = ['a', 'b'].map((name) => ({ name, subject: `db-${name}` }));
  const reports = [a, b].map((each, at) => ({ ageMs: 0, report: { ...peers[at], epoch: 1, observedAgoMs: 0, ...each } }));
  return { instance: { settings: { peers, neverPromote } }, reports: () => reports } as unknown as OrderContext;
}

test('only the copy that was written by hand is marked and can be discarded', async () => {
  expect(await orderCopies({ component: 'db' }, contextOf(BY_HAND, { observation: DETACHED }))).toMatchObject({
    copies: [
      { state: 'detached', hasOutsideWrites: true, lossIfDiscarded: expect.stringContaining('Reknit did not start') },
      expect.not.objectContaining({ lossIfDiscarded: expect.anything() }),
    ],
  });
});

test('a copy whose own promotion waits for an approval is told so', async () => {
  const asking = { ...BY_HAND, coded: { whyNotPromoted: { code: 'promotion.needs-approval' } } };
  expect(await orderCopies({ component: 'db' }, contextOf(asking, {}))).toMatchObject({
    copies: [{ whyNotPromotable: expect.stringContaining('a plan to promote it already waits') }, {}],
  });
});

test.each([
  ['is damaged', { observation: { ...DETACHED, role: 'stopped', isDamaged: true } }, []],
  ['belongs to another database', { observation: { ...DETACHED, dataset: 'theirs' } }, []],
  ['was discarded', { ...BY_HAND, isDiscarded: true }, []],
  ['is never promoted', { observation: DETACHED }, ['b']],
])('a discard is refused if the only other copy %s', async (_, other, neverPromote) => {
  expect(await orderCopies(DISCARD, contextOf(BY_HAND, other, neverPromote))).toEqual({
    refusal: expect.stringContaining('no other instance runs on a copy that could be promoted'),
  });
});
