import { expect, test } from 'vitest';
import type { RoleReport } from '../../failover/src/replication/contract.js';
import { readableReplica } from '../src/roles/readable-replica.js';

const at = (offset: number, history = 'h') => ({ position: { history, offset } });
const reportOf = (name: string, observation: object, rest: object) =>
  ({ name, epoch: 2, observedAgoMs: 0, observation: { data: 'present', dataset: 'd', ...observation }, ...rest }) as RoleReport;
const replica = (seen = {}, rest = {}) =>
  reportOf('b', { role: 'replica', upstream: 'a', isStreaming: true, ...at(900), ...seen }, rest);
const primary = (seen = {}, rest = {}, ageMs = 0) => [
  { report: reportOf('a', { role: 'primary', ...at(1000), ...seen }, { term: { serves: true }, ...rest }), ageMs },
];

test.each([
  ['is what it has not received', replica(), primary(), 100],
  ['includes what it has not applied', replica({ unappliedBytes: 500 }), primary(), 600],
  ['leaves out what it has confirmed since', replica(), primary({ replicas: [{ name: 'b', offset: 990 }] }), 10],
  ['is unknown without a primary', replica(), [], undefined],
  ['is unknown by old news of the primary', replica(), primary({}, { observedAgoMs: 3000 }, 3000), undefined],
  ['is unknown by the primary of an earlier epoch', replica(), primary({}, { epoch: 1 }), undefined],
  ['is unknown by a primary that does not serve', replica(), primary({}, { term: { serves: false } }), undefined],
  ['is unknown in another history', replica(at(2000, 'old')), primary(), undefined],
])('the lag of a replica %s', (_title, own, others, lagBytes) => {
  expect(readableReplica(own, others)).toHaveProperty('lagBytes', lagBytes);
});

test.each([
  ['has not answered lately', replica({}, { observedAgoMs: 6000 })],
  ['is loading', replica({ role: 'starting' })],
  ['has no copy yet', replica({ data: 'empty' })],
  ['has no position', replica({ position: undefined })],
  ['is being promoted', replica({}, { term: { serves: false } })],
])('an instance that %s gets no reads', (_title, own) => {
  expect(readableReplica(own, primary())).toBeUndefined();
});
