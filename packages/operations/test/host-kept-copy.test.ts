import { expect, test } from 'vitest';
import { planChange, refuseImpossible, requireConsent, type Situation } from '../src/hosts/plan.js';

const HOSTS = ['a', 'b', 'c'].map((name, at) => ({ name, address: `10.0.0.${at + 1}:7400` }));

/** Host b leaves. It was last heard this long ago, and reported this about its copy. */
function removal(ageMs: number, kept: object | undefined): Situation {
  const reportOf = (name: string) => ({
    subjects: [],
    replicas: [{ component: 'db', name, subject: `db-${name}`, ...{ a: { term: { serves: true } }, b: { kept } }[name] }],
  });
  const hosts = HOSTS.map(({ name }) => ({ name, ageMs: name === 'b' ? ageMs : 0, report: reportOf(name) }));
  const seen = { roster: { hosts: HOSTS }, hosts, members: [], shards: [] };
  return { old: HOSTS[1], seen, components: [], isPerHost: false } as unknown as Situation;
}

test('a living host with a kept copy is not removed, but one that waits for its volume is', () => {
  expect(() => refuseImpossible(removal(0, {}))).toThrow('host b has a kept copy of db');
  for (const kept of [undefined, { missingMount: '/mnt' }]) refuseImpossible(removal(0, kept));
});

test('removing a dead host that last reported a kept copy needs the acceptance of its loss', () => {
  const situation = removal(3_600_000, {});
  refuseImpossible(situation);
  const plan = planChange(situation, []);
  expect(() => requireConsent(plan, { confirmOff: true })).toThrow('db-b would be lost');
  requireConsent(plan, { confirmOff: true, acceptLoss: true });
});
