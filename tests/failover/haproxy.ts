// HAProxy in front of a site's PostgreSQL, configured as the manual says.
import { readFileSync, writeFileSync } from 'node:fs';
import { PASSWORD } from './databases.js';
import type { Host } from './machines.js';
import type { DatabaseSite } from './site.js';

export const HAPROXY_PORT = 5000;
/** The bundle of this file lies two folders deep in the checkout, too. */
const MANUAL = new URL('../../docs/databases.md', import.meta.url);

export function startHaproxy({ machines }: DatabaseSite, host: Host): void {
  const shown = /^```haproxy\n(.*?)^```/ms.exec(readFileSync(MANUAL, 'utf8'))![1]!;
  const text = shown.replace(/server (\w) [^:\s]+:/g, (_, name: Host) => `server ${name} ${machines.addressOf(name)}:`);
  writeFileSync(machines.path('haproxy.cfg'), text);
  machines.start(host, ['haproxy', '-f', machines.path('haproxy.cfg')]);
}

/** Several connections in a row must write, because HAProxy takes turns between the servers that it believes to be up. */
export function writeThroughHaproxy(site: DatabaseSite, host: Host): Promise<void> {
  const server = ['-h', site.machines.addressOf(host), '-p', String(HAPROXY_PORT), '-U', 'postgres', 'postgres'];
  const command = ['env', `PGPASSWORD=${PASSWORD}`, 'pgbench', '-n', '--connect', '-t', '6', ...server];
  return site.waitFor('writes through HAProxy', async () => {
    const { code, errors } = await site.machines.run('store', command);
    return code === 0 ? undefined : errors;
  });
}
