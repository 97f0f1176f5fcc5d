// These parts measure what one operation costs on a store that holds many keys.
import { anonymousMegabytes, residentMegabytes } from '../../cluster/proc.js';
import { KeyOrder, type RequestKind } from '../../load/requests.js';
import { spawnLoad } from '../../load/spawn-load.js';
import { costOf } from '../rounds.js';
import { settled } from '../settled.js';
import { countWrongKeys, faultOf } from '../verify.js';
import { PAGE_KEYS } from './calls.js';
import type { Trial } from './trial.js';

const PUTS = 100_000;
const GETS = 200_000;
const WARM_UP_REQUESTS = 20_000;
/** The kernel counts processor time in hundredths of a second, so quick calls are repeated for this long. */
const REPEAT_MS = 2000;
/** One pass reads this many pages, evenly spread, because etcd's cost depends on how many keys follow a page. */
const PAGES_OF_PASS = 6;
/** Multiples of this number fall evenly between 0 and 1, so each pass reads other pages. */
const GOLDEN_RATIO = 0.618_034;
/** etcd counts the remaining keys for each page, so a whole listing takes quadratic time. */
const LISTED_PAGES_MAX = 100;

export async function operations(trial: Trial): Promise<void> {
  const { cluster, keys, held, note } = trial;
  const warmUp = Math.min(WARM_UP_REQUESTS, Math.floor(keys / 2));
  const puts = Math.min(PUTS, keys - warmUp);
  await drive(trial, 'put', { requests: warmUp, firstKey: 0, keys: warmUp });
  note('put: CPU µs', await drive(trial, 'put', { requests: puts, firstKey: warmUp, keys: puts }));
  held.rewritten = warmUp + puts;
  await drive(trial, 'range', { requests: warmUp, firstKey: 0, keys: warmUp });
  note('linearizable get: CPU µs', await drive(trial, 'range', { requests: Math.min(GETS, keys), firstKey: 0, keys }));

  const leader = await cluster.whole();
  note('resident memory of the leader under reads: MB', residentMegabytes(leader.child!.pid!));
  note('the same without mapped files: MB', anonymousMegabytes(leader.child!.pid!));
}

export async function pages(trial: Trial): Promise<void> {
  const { cluster, calls, keys, note } = trial;
  const leader = await cluster.whole();
  const count = (): Promise<void> => calls.expectCount(leader, keys);
  note('first count: CPU ms', 1000 * (await costOf(cluster, count)).cpu);
  note('later count: CPU ms', await cpuMsOfEach(trial, count));
  const order = new KeyOrder(keys);
  const pass = (turn: number): Promise<void> =>
    calls.repeat(PAGES_OF_PASS, 1, (at) => {
      const share = (at + ((0.5 + turn * GOLDEN_RATIO) % 1)) / PAGES_OF_PASS;
      return calls.expectPage(leader, order, Math.floor(share * keys), 0n);
    });
  note(`page of ${PAGE_KEYS}: CPU ms`, (await cpuMsOfEach(trial, pass)) / PAGES_OF_PASS);
}

/** Returns the processor time of a request in µs, with the work that it leaves for later. The load's keys lie all over the key space. */
async function drive(
  { cluster }: Trial,
  kind: RequestKind,
  load: { readonly requests: number; readonly firstKey: number; readonly keys: number },
): Promise<number> {
  const leader = await cluster.whole();
  const state = async (): Promise<{ revision: bigint; term: bigint }> =>
    cluster.with(leader, async (control) => ({ revision: await control.revision(), term: (await control.status()).term }));
  const before = await state();
  const job = {
    ...load,
    kind,
    ports: [leader.clientPort],
    connections: 10,
    pace: { inFlight: 100 },
  } as const;
  let refused = 0;
  const { cpu } = await costOf(cluster, async () => {
    ({ refused } = await spawnLoad('unary', job));
    if (kind === 'put') await settled(cluster);
  });
  const after = await state();
  const { sampled, wrong } = await countWrongKeys(cluster, load.firstKey, load.keys);
  const fault = faultOf({
    requests: load.requests,
    refused,
    expectedGrowth: kind === 'put' ? load.requests : 0,
    growth: Number(after.revision - before.revision),
    termsPassed: Number(after.term - before.term),
    sampledKeys: sampled,
    wrongKeys: wrong,
  });
  if (fault !== undefined) throw new Error(fault);
  return (cpu * 1e6) / load.requests;
}

async function cpuMsOfEach({ cluster }: Trial, call: (turn: number) => Promise<void>): Promise<number> {
  const until = performance.now() + REPEAT_MS;
  let turns = 0;
  const { cpu } = await costOf(cluster, async () => {
    while (performance.now() < until) await call(turns++);
  });
  return (1000 * cpu) / turns;
}

export async function stream({ cluster, calls, keys, note }: Trial): Promise<void> {
  const leader = await cluster.whole();
  const order = new KeyOrder(keys);
  const { seconds, cpu } = await costOf(cluster, () => calls.expectStream(leader, order));
  note('RangeStream of all keys: µs a key', (seconds * 1e6) / keys);
  note('RangeStream of all keys: CPU µs a key', (cpu * 1e6) / keys);
}

/**
 * Lists at one revision. Each page comes from the next member, after a write. The first page of each member is timed in full,
 * because Reknit counts the range then, and evenly spread pages stand for the others.
 */
export async function list({ cluster, calls, keys, note }: Trial): Promise<void> {
  const { members } = cluster;
  const order = new KeyOrder(keys);
  const revision = await cluster.with(await cluster.whole(), (control) => control.revision());
  const secondsOf = async (count: number, pageAt: (at: number) => number): Promise<number> => {
    const read = async (at: number): Promise<void> => {
      const member = members[at % members.length]!;
      await calls.probe(member);
      await calls.expectPage(member, order, pageAt(at) * PAGE_KEYS, revision);
    };
    return (await costOf(cluster, () => calls.repeat(count, 1, read))).seconds;
  };
  const all = Math.ceil(keys / PAGE_KEYS);
  const first = Math.min(members.length, all);
  const sampled = Math.min(LISTED_PAGES_MAX, all - first);
  const each = (all - first) / Math.max(1, sampled);
  const head = await secondsOf(first, (at) => at);
  const rest = await secondsOf(sampled, (at) => first + Math.floor((at + 0.5) * each));
  note(`list in pages of ${PAGE_KEYS}, rotating members: s`, head + each * rest);
}
