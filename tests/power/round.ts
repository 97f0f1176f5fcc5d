// One round of the soak `power`: hosts lose power under load. The database must serve again without a person, and lose only what its
// settings allow.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CopiesReport } from '../copies/round.js';
import type { CopySite } from '../copies/site.js';
import { type Connection, DATABASES, type Database } from '../failover/databases.js';
import { HOSTS, type Host } from '../failover/machines.js';
import { randomOf } from '../failover/round.js';
import type { LoopDisks } from './loop-disks.js';

/** `appendfsync everysec` syncs once a second, and on a busy disk Redis lets two more pass before it writes. */
const REDIS_LOSES_MS = 3000;
const WRITE_EVERY_MS = 5;
/** The writes of earlier rounds are then too old to be lost. */
const LOAD_MS = { min: REDIS_LOSES_MS, max: 6000 };
/** A late host that had the primary stays away for a lease and this long. */
const AWAY_MS = 10_000;

export interface PowerPlan {
  /** Hosts are given by rank, where 0 is the primary. */
  readonly victims: readonly number[];
  /** This one returns only after the others. */
  readonly late?: number | undefined;
  readonly loadMs: number;
}

const ALL = [0, 1, 2];
const OUTAGES: readonly Omit<PowerPlan, 'loadMs'>[] = [
  ...Array(5).fill({ victims: ALL }),
  ...ALL.map((late) => ({ victims: ALL, late })),
  { victims: [0] },
  { victims: [0, 1] },
  { victims: [0, 2] },
  { victims: [1, 2] },
];

function drawPowerPlan(seed: string): PowerPlan {
  const random = randomOf(seed);
  const outage = OUTAGES[Math.floor(random() * OUTAGES.length)]!;
  return { ...outage, loadMs: LOAD_MS.min + random() * (LOAD_MS.max - LOAD_MS.min) };
}

/** @param wanted a plan, or the seed to draw one from */
export async function runPowerRound(site: CopySite<LoopDisks>, wanted: PowerPlan | string): Promise<CopiesReport> {
  const plan = typeof wanted === 'string' ? drawPowerPlan(`${site.kind} ${wanted}`) : wanted;
  const ranked = [site.primary, ...HOSTS.filter((host) => host !== site.primary)];
  const victims = plan.victims.map((rank) => ranked[rank]!);
  const late = plan.late === undefined ? undefined : ranked[plan.late];
  const story = `power cut of ${victims.join('+')}, primary ${ranked[0]}${late === undefined ? '' : `, ${late} is late`}`;
  site.machines.note(`round: ${story}`);
  try {
    const { acknowledged, dropped } = await cutUnderLoad(site, victims, plan.loadMs);
    const [cutAt, torn] = [performance.now(), victims.filter((host) => hasTornLog(site, host)).length];
    const meanwhile = late === undefined ? [] : await runWithout(site, late, late === ranked[0]);
    site.boot();
    await heal(site);
    const healedMs = performance.now() - cutAt;
    const [served = new Set<number>(), ...ofReplicas] = await readCopies(site);
    const lastAt = [...acknowledged.values()].at(-1) ?? 0;
    const lost = [...site.writes, ...acknowledged.keys(), ...meanwhile].filter((id) => !served.has(id));
    const ageOf = (id: number): number => lastAt - (acknowledged.get(id) ?? Number.NEGATIVE_INFINITY);
    const forbidden = lost.filter((id) => site.reknit.isSynchronous || ageOf(id) > REDIS_LOSES_MS);
    site.writes = [...served];
    const objections = [
      dropped === 0 && 'no disk has dropped its unsynced file, so the cut has shown nothing',
      forbidden.length > 0 && `${forbidden.length} acknowledged writes are lost against the settings: ${forbidden.slice(0, 10)}`,
      ofReplicas.some((own) => own.size !== served.size || site.writes.some((id) => !own.has(id))) &&
        'a replica differs from the primary, although status is healthy',
    ].filter((objection) => objection !== false);
    const loss =
      lost.length === 0 ? 'none lost' : `${lost.length} lost, of the last ${Math.round(Math.max(...lost.map(ageOf)))} ms`;
    return {
      isHealed: true,
      line: `${story}: healed after ${Math.round(healedMs / 1000)} s, ${acknowledged.size} writes, ${loss}${torn > 0 ? `, ${torn} torn` : ''}`,
      objections,
      figures: { healed: 1, writes: acknowledged.size, [`writes lost by ${site.kind}`]: lost.length, 'torn files': torn },
    };
  } catch (error) {
    const objection = [(error as Error).message, ...(await site.complaints())].join('; ');
    return { isHealed: false, line: `${story}: not healed`, objections: [objection], figures: {} };
  }
}

const connectTo = (site: CopySite<LoopDisks>, host: Host): Promise<Connection> => {
  const { connect, port } = DATABASES[site.kind as Database['name']];
  return connect(site.machines.addressOf(host), port);
};

/** Returns the time of each acknowledgement, in their order. */
async function cutUnderLoad(site: CopySite<LoopDisks>, victims: readonly Host[], loadMs: number) {
  const acknowledged = new Map<number, number>();
  const connection = await connectTo(site, site.primary);
  let isCut = false;
  const write = async (): Promise<void> => {
    for (; !isCut; await sleep(WRITE_EVERY_MS)) {
      const id = site.newId();
      await connection.write(id);
      acknowledged.set(id, performance.now());
    }
  };
  try {
    await Promise.race([write(), sleep(loadMs)]);
    isCut = true;
    site.machines.note(`fault: power cut after write ${[...acknowledged.keys()].at(-1)}`);
    return { acknowledged, dropped: await site.volumes.cutPower(victims) };
  } finally {
    connection.close();
  }
}

/** Whether Redis's append-only file ends inside a command, or in zeros. */
function hasTornLog({ machines }: CopySite<LoopDisks>, host: Host): boolean {
  const directory = join(machines.diskOf(host), 'data', 'appendonlydir');
  const names = existsSync(directory) ? readdirSync(directory).filter((name) => name.endsWith('.incr.aof')) : [];
  return names.some((name) => !['', '\r\n'].includes(readFileSync(join(directory, name)).subarray(-2).toString()));
}

/** With its last primary back, the database must serve without the late host. Returns the writes of that time. */
async function runWithout(site: CopySite<LoopDisks>, late: Host, wasPrimary: boolean): Promise<readonly number[]> {
  const present = HOSTS.filter((host) => host !== late);
  for (const host of present) site.reknit.boot(host);
  if (!wasPrimary) return await site.writeBatch(present);
  await sleep(site.reknit.leaseMs + AWAY_MS);
  return [];
}

async function heal(site: CopySite<LoopDisks>): Promise<void> {
  await site.waitFor('a healthy database on all hosts', async () => {
    const probe = await site.write();
    await sleep(500);
    return probe !== undefined && (await site.allHave(HOSTS, [probe])) && (await site.complaints()).length === 0;
  });
}

/** The primary's comes first. */
function readCopies(site: CopySite<LoopDisks>): Promise<ReadonlySet<number>[]> {
  const ranked = [site.primary, ...HOSTS.filter((host) => host !== site.primary)];
  return Promise.all(
    ranked.map(async (host) => {
      const connection = await connectTo(site, host);
      return new Set(await connection.readAll().finally(() => connection.close()));
    }),
  );
}
