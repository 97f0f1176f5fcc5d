// Carries out a plan, and keeps account of the writes that each disk holds afterwards.
import { setTimeout as sleep } from 'node:timers/promises';
import { HOSTS, type Host } from '../failover/machines.js';
import type { Plan } from './draw.js';
import type { Disk } from './judge.js';
import type { CopySite } from './site.js';

/** A volume stays away for a lease and this long, so that Reknit acts without it. */
const AWAY_MS = 8000;

export interface Aftermath {
  readonly disks: readonly Disk[];
  /** The writes since the snapshot. */
  readonly recent: readonly number[];
}

/** @param ranked the hosts, with the primary first */
export async function strike(site: CopySite, plan: Plan, ranked: readonly Host[]): Promise<Aftermath> {
  const { machines, volumes, writes: old } = site;
  const { mishap, parts } = plan;
  const victims = plan.victims.map((rank) => ranked[rank]!);
  const spared = ranked.filter((host) => !victims.includes(host));
  const laggard = plan.laggard === undefined ? undefined : ranked[plan.laggard];
  const down = plan.outage === 'all' ? HOSTS : victims;
  const onEachPart = (act: (host: Host, part: Plan['parts'][number]) => void): void => {
    for (const host of victims) for (const part of parts) act(host, part);
  };

  if (mishap === 'snapshot') for (const host of victims) volumes.snapshot(host, parts);
  if (mishap === 'clone') volumes.snapshot(spared[0]!, parts);
  const shared = await site.writeBatch(HOSTS);
  if (laggard !== undefined) await machines.powerOff([laggard]);
  const recent = [...shared, ...(await site.writeBatch(HOSTS.filter((host) => host !== laggard)))];
  const holdsData = parts.some((part) => (site.kind === 'store' ? part !== 'agent' : part === 'database'));
  const leaving = (change: Partial<Disk>): Aftermath => ({
    recent,
    disks: HOSTS.map((host) => ({
      writes: [...old, ...(host === laggard ? shared : recent)],
      state: 'sound',
      ...(holdsData && victims.includes(host) && change),
    })),
  });

  if (mishap !== 'renew') await machines.powerOff(down);
  machines.note(`fault: ${mishap}`);
  switch (mishap) {
    case 'snapshot':
      onEachPart((host, part) => volumes.revert(host, part));
      return leaving({ writes: old });
    case 'tail':
      if (!victims.map((host) => volumes.loseTail(host, shared[0]!)).includes(true))
        throw new Error('no log has the write to lose');
      return leaving({ writes: old, state: 'doubtful' });
    case 'vanish':
      onEachPart((host, part) => volumes.erase(host, part));
      return leaving({ writes: [] });
    case 'clone':
      onEachPart((host, part) => volumes.revert(host, part, spared[0]));
      return leaving({ writes: old, state: 'doubtful' });
    case 'swap':
      for (const host of victims) volumes.snapshot(host, parts);
      onEachPart((host, part) => volumes.revert(host, part, victims.at(victims.indexOf(host) - 1)));
      return leaving({ state: 'doubtful' });
    case 'renew':
      for (const host of victims) await renew(site, host, plan);
      return leaving({});
    case 'late':
    case 'absent-once': {
      onEachPart((host, part) => volumes.unmount(host, part));
      const meanwhile = await runWithoutVolumes(site, spared);
      if (mishap === 'absent-once') await machines.powerOff(down);
      machines.note('the volumes are mounted');
      onEachPart((host, part) => volumes.mount(host, part));
      return { recent, disks: [...leaving({ state: 'late' }).disks, { writes: meanwhile, state: 'sound' }] };
    }
  }
}

async function renew(site: CopySite, host: Host, { parts }: Plan): Promise<void> {
  await site.machines.powerOff([host]);
  for (const part of parts) site.volumes.erase(host, part);
  site.machines.note(`${host} starts empty`);
  site.boot();
  await site.waitFor(`/readyz of ${host}`, () => site.isReady(host));
}

/** Returns the writes of that time which have reached a mounted volume. */
async function runWithoutVolumes(site: CopySite, spared: readonly Host[]): Promise<readonly number[]> {
  site.boot();
  const ids: number[] = [];
  for (const end = performance.now() + site.reknit.leaseMs + AWAY_MS; performance.now() < end; await sleep(1000)) {
    const id = await site.write();
    if (id !== undefined) ids.push(id);
  }
  return (await Promise.all(spared.map((host) => site.read(host, ids)))).flatMap((found) => found ?? []);
}
