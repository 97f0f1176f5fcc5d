// Runs a job that is due every minute under crashes, partitions and jumps of the clock, and checks what the manual promises.
import type { Millis } from '@reknit/base';
import { createWorld, type Prng } from '@reknit/runtime/simulated';
import { advance, Fleet, type FleetOptions, type Host, type Process } from './fleet.js';

const MINUTE: Millis = 60_000;
const DAY: Millis = 86_400_000;
/** Every world's wall clock begins here. */
const WALL_START = 1_767_225_600_000;
/** Faults begin within the first time. By the second they are over, the job runs again, and its page has ended. */
const PHASES = { faults: 3 * MINUTE, end: 14 * MINUTE };
const TIMEOUT_MS: Millis = 100_000;

const pick = <Item>(prng: Prng, items: readonly Item[]): Item => items[Math.floor(prng.next() * items.length)]!;

interface Context {
  readonly fleet: Fleet;
  readonly host: Host;
  /** Sets these clocks wrong, and returns what corrects them. */
  readonly jump: (hosts: readonly Host[]) => () => void;
}

/** Each returns what heals it. */
const FAULTS: Readonly<Record<string, (context: Context) => () => void>> = {
  'agent is killed': ({ host }) => {
    host.killAgent();
    return () => host.startAgent();
  },
  'agent stalls': ({ host }) => {
    host.machine.pause();
    return () => host.machine.resume();
  },
  'host loses power': ({ host }) => {
    host.losePower();
    return () => host.startAgent();
  },
  'all lose power': ({ fleet }) => {
    for (const host of fleet.hosts) host.losePower();
    return () => {
      for (const host of fleet.hosts) host.startAgent();
    };
  },
  'host is cut off': ({ fleet, host }) => {
    fleet.isolated.add(host);
    return () => fleet.isolated.delete(host);
  },
  'quorum is lost': ({ fleet }) => {
    for (const host of fleet.hosts) fleet.isolated.add(host);
    return () => fleet.isolated.clear();
  },
  'store loses answers': ({ fleet }) => {
    fleet.flakiness = 0.5;
    return () => {
      fleet.flakiness = 0;
    };
  },
  'one clock jumps': ({ host, jump }) => jump([host]),
  'all clocks jump': ({ fleet, jump }) => jump(fleet.hosts),
};

export interface ScheduleResult {
  readonly violations: readonly string[];
  /** The faults, the triggers of runs and the codes of pages that have occurred. */
  readonly seen: ReadonlySet<string>;
}

export async function runSchedule(seed: number, adapt?: FleetOptions['adapt']): Promise<ScheduleResult> {
  const world = createWorld({ seed });
  const prng = world.prng('scenario');
  const hosts = pick(prng, [['a'], ['a', 'b', 'c'], ['a', 'b', 'c'], ['a', 'b', 'c']]);
  const schedule = {
    ...{ cron: '* * * * *', timeZone: 'UTC', timeoutMs: TIMEOUT_MS, catchUpMs: pick(prng, [0, MINUTE, 3 * MINUTE]) },
    ...(prng.next() < 0.4 && { safeToRepeat: true as const }),
    ...(prng.next() < 0.15 && { everyHost: true as const }),
  };
  const isRough = prng.next() < 0.4;
  const program: FleetOptions['program'] = () =>
    isRough && world.now < PHASES.faults
      ? { ms: pick(prng, [500, 20_000, 80_000, 10 * MINUTE]), code: pick(prng, [0, 0, 1]) }
      : { ms: pick(prng, [500, 5000, 25_000]), code: 0 };
  const fleet = new Fleet(world, {
    hosts,
    job: { name: 'report', schedule, hosts, dependsOn: [], mayOverlap: false },
    program,
    adapt,
  });
  const seen = new Set<string>();
  /** When a clock was first ahead, and by how much. */
  const leads: { readonly at: Millis; readonly ms: Millis }[] = [];
  const jump: Context['jump'] = (jumping) => {
    const ms = pick(prng, [45_000, 3 * MINUTE, DAY, 3650 * DAY]) * pick(prng, [1, -1]);
    if (ms > 0) leads.push({ at: world.now, ms });
    for (const { machine } of jumping) machine.wallOffsetMs = ms;
    return () => {
      for (const { machine } of jumping) machine.wallOffsetMs = 0;
    };
  };
  for (let left = 1 + Math.floor(prng.next() * 3); left > 0; left--) {
    const [name, inject] = pick(prng, Object.entries(FAULTS));
    // Half of the faults come within the moment in which a run is claimed and started.
    const at = prng.next() < 0.5 ? pick(prng, [1, 2, 3]) * MINUTE + prng.next() * 80 : 5000 + prng.next() * PHASES.faults;
    const forMs = pick(prng, [1000, 15_000, 50_000, 2 * MINUTE, 3.5 * MINUTE]);
    const host = pick(prng, [fleet.hosts[0]!, ...fleet.hosts]);
    seen.add(name);
    world.after(at, () => world.after(forMs, inject({ fleet, host, jump })));
  }
  for (const host of fleet.hosts) host.startAgent();
  await advance(fleet, PHASES.end);
  for (const { run } of fleet.processes) seen.add(run.trigger);
  for (const { page } of fleet.pages) seen.add(page.resolved ? 'resolved' : `${page.code}`);
  const groups = schedule.everyHost
    ? hosts.map((name) => fleet.processes.filter(({ host }) => host === name))
    : [fleet.processes];
  const firstShown = (due: Millis): Millis => Math.min(due, ...leads.map(({ at, ms }) => Math.max(at, due - ms)));
  return { violations: [...groups.flatMap((each) => brokenPromises(fleet, each, firstShown)), ...pagesLeft(fleet)], seen };
}

const serves = ({ run: { trigger, dueAt = 0, startedAt } }: Process, due: number): boolean =>
  trigger === 'schedule' && dueAt <= due && due <= startedAt;

/** @param firstShown returns the first moment at which any clock has shown this time */
function brokenPromises(fleet: Fleet, processes: readonly Process[], firstShown: (due: Millis) => Millis): readonly string[] {
  const isPagedAfter = (at: Millis): boolean => (fleet.pagedAt.at(-1) ?? -1) >= at;
  const found: string[] = [];
  for (const [at, process] of processes.entries()) {
    const { run, from, exit } = process;
    const earlier = processes.slice(0, at);
    const name = `the run for ${(run.dueAt! - WALL_START) / MINUTE} min`;
    if (run.trigger === 'schedule' && earlier.some((each) => serves(each, run.dueAt!))) found.push(`${name} has started twice`);
    const isRepeated = earlier.some((each) => each.run.trigger === 'repeat' && each.run.dueAt === run.dueAt);
    if (run.trigger === 'repeat' && (isRepeated || !fleet.job.schedule.safeToRepeat)) found.push(`${name} was repeated unasked`);
    if (earlier.some(({ until = Number.POSITIVE_INFINITY }) => until > from)) found.push(`${name} overlaps another`);
    if (exit !== undefined && exit.code !== 0 && !isPagedAfter(process.until!)) found.push(`${name} has failed without a page`);
  }
  for (let due = MINUTE; due < PHASES.end; due += MINUTE) {
    if (processes.some((each) => serves(each, WALL_START + due))) continue;
    if (due >= PHASES.end - 2 * MINUTE) found.push(`minute ${due / MINUTE} has no run although all is well`);
    else if (!isPagedAfter(firstShown(due))) found.push(`minute ${due / MINUTE} has neither a run nor a page`);
  }
  return found;
}

const pagesLeft = ({ pagedAt }: Fleet): readonly string[] =>
  (pagedAt.at(-1) ?? 0) > PHASES.end - MINUTE ? ['a page is still open although the job succeeds'] : [];
