// An operator who does what Reknit's texts advise, and knows nothing else about the data.
import type { Host } from './host.js';
import type { OwedWrites } from './owed-writes.js';
import type { FailoverSite } from './site.js';

/** Takes one step. Returns what it was, or undefined if nothing is advised. */
export function followAdvice(site: FailoverSite, owed: OwedWrites): string | undefined {
  const { hosts, world, settings } = site;
  const told = hosts.map(({ report }) => `${report?.whyNotPromoted}`).join('\n');
  const holders = hosts.filter(({ database }) => database.data === 'present');
  const guessed = /name the right one/.test(told) ? holders[world.random.below(holders.length)]?.name : undefined;
  const adopt = /replication\.adopt: (\w)/.exec(told)?.[1] ?? guessed;
  if (adopt !== undefined || /remove {2}adopt:/.test(told)) {
    Object.assign(settings, { adopt });
    return `adopts ${adopt}`;
  }
  const asking = hosts.find((host) => host.approve());
  if (asking !== undefined) return `approves the promotion of ${asking.name}, which loses ${asking.failover?.loss}`;
  for (const host of hosts) {
    const done = adviceFor(site, owed, host);
    if (done !== undefined) return done;
  }
  return undefined;
}

function adviceFor(site: FailoverSite, owed: OwedWrites, host: Host): string | undefined {
  const { database, name, report } = host;
  if (/move them away/.test(report?.problem ?? '')) {
    database.end('stopped');
    database.wipe();
    return `moves the data of ${name} away`;
  }
  if (/put that directory back/.test(report?.problem ?? '')) {
    database.putFilesBack();
    return `puts the directory of ${name} back`;
  }
  if (!/reknit copies/.test(report?.problem ?? '')) return undefined;
  const action = database.isRunning && site.primary.database.takesWrites && site.world.random.chance(0.5) ? 'promote' : 'discard';
  if (action === 'discard') owed.discard(database);
  site.choose(host, action);
  return `chooses to ${action} the copy of ${name}`;
}
