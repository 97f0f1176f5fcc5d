// The reknit.yaml of a virtual deployment.
import { declareComponents, type Programs } from '../declaration.js';
import { type Deployment, type Edition, hasBackup, isFleet } from '../world.js';
import type { Backups } from './backups.js';
import { EXTERNAL_URL } from './store.js';

const PROGRAMS: Programs = {
  address: '127.0.0.1',
  firstPortOf: (component) => ({ orders: 1101, web: 1111, db: 1121 })[component],
  // A hook may be what installs a database, so its binaries are not looked for.
  fieldsOf: (name) => ({ cwd: '/', ...(name === 'db' ? { hooks: { beforeStart: ['true'] } } : { command: ['true'] }) }),
};

/** Returns the entries of an upstream file as `web-1@a`. */
export const instancesIn = (upstreams: string): string[] =>
  [...upstreams.matchAll(/^server (\S+):(\d+);/gm)].map(
    ([, address, port]) =>
      `web-${Number(port) - PROGRAMS.firstPortOf('web') + 1}@${address === PROGRAMS.address ? 'a' : address}`,
  );

export function reknitFileOf(
  deployment: Deployment,
  edition: Edition,
  { to, keyFile, ...schedule }: Backups['settings'],
): string {
  const hosts = Object.fromEntries(deployment.hosts.map((host) => [host, `${host}:7400`]));
  const store = [new URL(EXTERNAL_URL).host, ...(edition.hasStoreAlias ? ['etcd-alias:2379'] : [])];
  const fleet = {
    name: 'truth',
    hosts,
    secret: 'secret',
    insecure: true,
    remoteCommands: true,
    ...(deployment.store === 'external' && { store }),
  };
  const backup = { to, keyFile, every: `${schedule.everyMs}ms`, verifyEvery: `${schedule.verifyEveryMs}ms` };
  return JSON.stringify({
    ...(isFleet(deployment) && { fleet }),
    ...(deployment.store === 'members' && { cluster: { nodes: isFleet(deployment) ? 'per-host' : 1 } }),
    ...(hasBackup(deployment) && { backup }),
    // The platform puts the checker's channel in its place.
    pages: [{ command: ['true'] }],
    components: declareComponents(deployment, edition, PROGRAMS),
  });
}
