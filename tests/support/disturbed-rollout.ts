// One seeded run: a rollout, a fault at a random moment of it, and the promises of docs/deploys.md as the judge.
import { cancelRollout } from '@reknit/operations/apply';
import { OperationError } from '@reknit/operations/common';
import { createWorld } from '@reknit/runtime/simulated';
import { OPERATOR } from '../truth/virtual/commands.js';
import { type FaultStep, HOSTS, type Host } from '../truth/world.js';
import { inFleet, migrated, type VirtualFleet, web } from './virtual-fleet.js';

/** The lengths of these two have no common divisor, so any 30 seeds in a row cover each pair. */
const CHANGES = ['good', 'migration', 'crash', 'cancel', 'restart', '503'] as const;
const FAULTS: readonly ((host: Host) => readonly [FaultStep, FaultStep])[] = [
  (host) => [
    { kind: 'kill-agent', host },
    { kind: 'start-hosts', hosts: [host] },
  ],
  (host) => [
    { kind: 'lose-hosts', hosts: [host] },
    { kind: 'start-hosts', hosts: [host] },
  ],
  (host) => [
    { kind: 'stop-host', host },
    { kind: 'start-hosts', hosts: [host] },
  ],
  (host) => [{ kind: 'cut-off', host }, { kind: 'reconnect' }],
  () => [{ kind: 'lose-store' }, { kind: 'start-store' }],
];
/** An outage is seen at the next look. */
const SEEN_WITHIN_MS = 200;

type Change = (typeof CHANGES)[number];

/** Rejects with the promise that was broken. */
export function disturbRollout(seed: number, count: number = HOSTS.length): Promise<void> {
  const hosts = HOSTS.slice(0, count);
  // A single host has no link and no store to lose, and its rollout ends when it stops.
  const faults = count === 1 ? FAULTS.slice(0, 1) : FAULTS;
  const random = createWorld({ seed }).prng('disturbance');
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random.next() * items.length)]!;
  const change = CHANGES[seed % CHANGES.length]!;
  const scenario = async (fleet: VirtualFleet): Promise<void> => {
    const { world } = fleet;
    const victim = count > 1 && random.chance(0.4) ? await fleet.controller() : pick(hosts);
    const [fault, cure] = faults[seed % faults.length]!(victim);
    // The first milliseconds are those in which the revision is spread.
    const [atMs, forMs] = [random.next() * pick([15, 700, 7000, 7000]), pick([500, 8000, 35_000])];
    const { processes } = await world.look();
    const typed = type(fleet, change, pick(hosts));
    await world.wait(atMs);
    const from = world.now();
    await world.apply(fault);
    const to = world.now() + SEEN_WITHIN_MS;
    await world.wait(forMs);
    await world.apply(cure);
    const told = await typed;
    await fleet.settled();
    const isHarmless = fault.kind === 'kill-agent' || fault.kind === 'lose-store';
    const restart = hosts.flatMap((host) => fleet.rolloutsOf(host)).find(({ restartOf }) => restartOf !== undefined);
    const { phase, steps = [] } = restart ?? (count === 1 ? fleet.configOf('a') : fleet.configOf('a').fleetRecord)?.rollout ?? {};
    const wanted = phase === 'applied' && change !== 'restart' ? 'v2' : 'v1';
    const declared = hosts.map((host) => fleet.configOf(host).components!.at(-1)!.env.VERSION);
    const isJobLost = victim === 'c' && steps[0]?.outcome === 'failed';
    const isGood = change === 'good' || change === 'restart' || (change === 'migration' && !isJobLost);
    const kept = Object.entries((await world.look()).processes).filter(([subject, pid]) => processes[subject] === pid);
    const promises = {
      'all hosts have one revision': new Set(fleet.revisions).size === 1,
      'a restart is no revision': change !== 'restart' || fleet.revisions[0] === 1,
      [`everything runs ${wanted}`]: [...declared, ...(await fleet.versions())].every((version) => version === wanted),
      'a good change is applied, and a bad one undone': phase === undefined || phase === (isGood ? 'applied' : 'restored'),
      'the command tells the outcome': told === undefined || told === phase,
      'an applied change leaves no old process': phase !== 'applied' || kept.length === 0,
      'no version serves before its migration': change !== 'migration' || fleet.early.size === 0,
      'only the fault causes an outage': fleet.outages.every((at) => !isHarmless && at >= from && at <= to),
    };
    const broken = Object.entries(promises).flatMap(([text, holds]) => (holds ? [] : [text]));
    const run = `seed ${seed}, ${change}, ${JSON.stringify(fault)} after ${Math.round(atMs)} ms for ${forMs} ms`;
    if (broken.length > 0) throw new Error(`${run}: it is not true that ${broken.join(', nor that ')}`);
  };
  return inFleet(change === 'migration' ? migrated('v1', hosts) : web('v1'), scenario, { seed, hosts });
}

/** Returns the outcome that the command reports, unless it is refused or dies with its host. */
async function type(fleet: VirtualFleet, change: Change, on: Host): Promise<string | undefined> {
  const unlessRefused = (error: unknown): undefined => {
    if (!(error instanceof OperationError)) throw error;
  };
  const failing = web('503', { rollout: { pause: '1s', failAfter: '4s' } });
  const files = { good: web('v2'), migration: migrated('v2', fleet.hosts), crash: web('crash'), cancel: failing, 503: failing };
  const running = change === 'restart' ? fleet.restart('web', on) : fleet.apply(files[change], on);
  const ended = running.then(({ rollout }) => rollout?.phase, unlessRefused);
  if (change === 'cancel' && (await Promise.race([ended, fleet.world.wait(2000).then(() => 'running')])) === 'running')
    await fleet.world.runOn(on, () => cancelRollout(undefined, OPERATOR)).catch(unlessRefused);
  return await ended;
}
