// One mutant for each numbered rule of docs/contributing/adr/0027-idle-shards-sleep.md.
import type { Mutant, Search } from '../mutant.js';

const SLEEP = 'packages/store/store/src/shards/sleep.ts';
const SCHEDULE = 'packages/store/store/src/shards/schedule.ts';
const GROUP = 'packages/store/store/src/group/group.ts';

const reference = {
  text: 'TiKV, whose sleeping regions missed a wake-up',
  url: 'https://github.com/tikv/tikv/issues/18916',
};

type Scenario = Extract<Search, { kind: 'shards' }>['scenario'];

const mutant = (name: string, scenario: Scenario, why: string, ...edits: Mutant['edits']): Mutant => ({
  name,
  why,
  reference,
  part: 'shards',
  search: { kind: 'shards', scenario },
  edits,
});

export const SLEEP_MUTANTS: readonly Mutant[] = [
  mutant(
    'closed-replica-listed',
    'followers wake when their leader is no longer listed',
    'A member goes on listing a replica that it has closed, so the followers sleep without a leader.',
    { file: 'packages/store/store/src/shards/replicas.ts', find: 'this.#host.closing(replica.group);', replace: '' },
  ),
  mutant(
    'changed-list-wakes-nobody',
    'followers wake when their leader is no longer listed',
    'A replica sleeps on although its partner no longer lists it.',
    { file: SLEEP, find: '(next) => this.#wakeUnlisted(from, next)', replace: '() => undefined' },
  ),
  mutant(
    'list-lasts-for-ever',
    'followers wake when the lists stay away',
    'A list is believed until another one arrives, so one lost message leaves a shard without a leader.',
    { file: SLEEP, find: 'own - LIST_LASTS_TIMEOUTS * electionTimeout', replace: '-Infinity' },
  ),
  mutant(
    'wakes-with-old-timers',
    'a shard that wakes keeps its leader',
    'A replica takes the time that it has slept for silence of its partners.',
    { file: SCHEDULE, find: 'group.vouch(vouchedAt(this.#own));', replace: '' },
  ),
  mutant(
    'input-before-waking',
    'a sleeping leader hands over, and gets its leadership back',
    'A replica gets an input before it wakes, and handles it with the timers from before its sleep.',
    {
      file: GROUP,
      find: 'this.#host.wake();\n    this.#replica.step(input);',
      replace: 'this.#replica.step(input);\n    this.#host.wake();',
    },
  ),
  mutant(
    'sleeps-on-a-request',
    'a write that is lost on its way to a sleeping leader times out',
    'A replica sleeps while a write waits, so the write never times out.',
    { file: GROUP, find: ' || this.#writes.waiting > 0', replace: '' },
  ),
  mutant(
    'sleeps-into-an-expiry',
    'a lease in a sleeping shard expires on time',
    'A leader sleeps until a lease has already run out.',
    { file: SLEEP, find: '1.5 * UPKEEP_EVERY', replace: '0' },
  ),
  mutant(
    'lease-clock-sleeps',
    'a lease in a sleeping shard expires on time',
    'The leases of a shard take its sleep for a stall of the process, and last ten times as long.',
    { file: 'packages/store/store/src/group/wiring.ts', find: 'clock: host.leaseClock,', replace: '' },
  ),
  mutant('no-upkeep-asleep', 'a sleeping shard flushes its state', 'A replica that sleeps never flushes its last writes.', {
    file: SLEEP,
    find: 'group.upkeep(now);',
    replace: '',
  }),
  mutant(
    'read-confirmed-by-lists',
    'a leader that is deposed in its sleep serves no stale read',
    'A quiet leader serves a read without a barrier, because its followers have listed it lately.',
    {
      file: GROUP,
      find: 'this.#reads.submit(',
      replace: "if (this.#status.role === 'leader' && this.isQuiet()) return waiter.ready();\n    this.#reads.submit(",
    },
  ),
];
