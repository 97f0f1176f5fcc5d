// Mutants for the earliest and the latest end of a lease under changing leaders.
import type { Edit, Mutant, Search } from '../mutant.js';

const LEASES = 'packages/store/store/src/group/leases';

const TOO_LATE = { text: 'etcd, whose elections renew leases', url: 'https://github.com/etcd-io/etcd/issues/9888' };
const TOO_EARLY = { text: 'etcd, whose keys expired in an election', url: 'https://github.com/etcd-io/etcd/issues/2660' };

type Scenario = Extract<Search, { kind: 'shards' }>['scenario'];

const mutantsOf =
  (reference: Mutant['reference']) =>
  (name: string, scenario: Scenario, why: string, edit: Edit): Mutant => {
    return { name, why, reference, part: 'the store', search: { kind: 'shards', scenario }, edits: [edit] };
  };
const [late, early] = [mutantsOf(TOO_LATE), mutantsOf(TOO_EARLY)];

export const LEASE_MUTANTS: readonly Mutant[] = [
  late(
    'leader-restarts-leases',
    'an abandoned lease ends although leaders keep changing',
    'Each new leader counts every TTL anew.',
    { file: `${LEASES}/leases.ts`, find: 'lease.ttl * 1000 - age', replace: 'lease.ttl * 1000' },
  ),
  late(
    'lead-returns-without-back-off',
    'the lead returns less often to a member that keeps losing it',
    'A shard keeps giving its lead back to a member that stalls.',
    { file: 'packages/store/store/src/shards/lead-return.ts', find: 'Math.max(0, this.#chances - 1)', replace: '0' },
  ),
  late(
    'restart-forgets-lease-ages',
    'a lease ends on time although the members restart in turn',
    'Each rolling restart counts every TTL anew.',
    { file: `${LEASES}/leases.ts`, find: 'this.#recall.tick(now);', replace: '' },
  ),
  {
    name: 'recalled-age-too-high',
    why: 'A voter takes a lease for older than the leader has said, by less than the grace of a new leader.',
    reference: TOO_EARLY,
    part: 'the store',
    search: { kind: 'simulator', protocol: 'raft', workloads: ['leases'], faults: ['pause-leader', 'isolate-leader'] },
    edits: [{ file: `${LEASES}/age-recall.ts`, find: 'learn(id, age)', replace: 'learn(id, age + 500)' }],
  },
  early(
    'recalled-age-ignores-renewal',
    'a lease ends on time although the members restart in turn',
    'A leader tells a restarted voter the time since the grant instead of the last renewal.',
    { file: `${LEASES}/lessor.ts`, find: 'timer.renewedBy = time;', replace: '' },
  ),
  early(
    'lease-age-of-one-voter',
    'a renewal that one voter missed holds under the next leader',
    'A new leader believes a voter that has missed the last renewal.',
    { file: `${LEASES}/age-survey.ts`, find: 'Math.floor(voters.length / 2)', replace: '0' },
  ),
  early(
    'renewal-without-witness',
    'a renewal without a witness promises nothing',
    'A leader answers a renewal of which its successor cannot learn.',
    { file: `${LEASES}/leases.ts`, find: 'isWitnessed() && ', replace: '' },
  ),
  early(
    'lease-ages-under-older-leader',
    'a renewal by an older member holds after the upgrade',
    'Voters take the silence of an older leader to mean that nothing was renewed.',
    { file: `${LEASES}/witnesses.ts`, find: 'this.#ages.forget();', replace: 'return;' },
  ),
  early(
    'lease-ages-in-outage',
    'an outage does not use up a lease',
    'The time in which nobody could renew counts against a lease.',
    { file: `${LEASES}/leases.ts`, find: "leader === undefined ? 'leaderless' : 'led'", replace: "'led'" },
  ),
  early(
    'no-grace-after-election',
    'a lease that was about to end can be renewed after an outage',
    'A new leader ends a lease before its holder has found that leader.',
    { file: `${LEASES}/leases.ts`, find: 'GRACE_TIMEOUTS = 2', replace: 'GRACE_TIMEOUTS = 0' },
  ),
];
