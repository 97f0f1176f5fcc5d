// The ordinary life of the server, in which no page may come.
import { setTimeout as sleep } from 'node:timers/promises';
import { LIGHT, Server, type Traffic } from './server.js';

/** A longer run repeats the events. In an hour the backup then takes ten minutes, three times. */
const ROUND_MINUTES = 20;
const BACKUP = { from: 0.35, lasts: 0.5 };
const USUAL: Traffic = { ...LIGHT, hasOpenTabs: true };

type Event = readonly [shareOfRound: number, title: string, act: (server: Server) => unknown];

const traffic = (changes: Traffic) => (server: Server) => server.setTraffic({ ...USUAL, ...changes });
const shell = (script: string) => (server: Server) => server.run(script);

async function upgrade(server: Server): Promise<void> {
  await server.install('nginx', 'redis-server', `postgresql-${await server.run('ls /usr/lib/postgresql')}`);
}

const EVENTS: readonly Event[] = [
  [0.08, 'long polls and WebSockets', traffic({})],
  [0.16, 'a scanner', traffic({ scansPerSecond: 10 })],
  [0.3, 'a busy time', traffic({ visitsPerSecond: 40 })],
  [0.4, 'light traffic', traffic({})],
  [0.43, 'a deploy of the app', shell('date "+// %s" >>$APP; systemctl restart storefront')],
  [0.48, 'a deploy of a new image', shell('date >/srv/backend/image/app/version; deploy_backend')],
  [0.54, 'log rotation', shell('logrotate --force /etc/logrotate.conf')],
  [0.58, 'an upgrade of nginx, Redis and PostgreSQL', upgrade],
  [0.68, 'no visitors, only open tabs', traffic({ visitsPerSecond: 0 })],
  [0.8, 'a scanner, and no visitors', traffic({ visitsPerSecond: 0, scansPerSecond: 10 })],
  [0.92, 'light traffic', traffic({})],
];

/** Returns false if Reknit has paged. Monit's alerts are only printed. */
export async function liveOrdinarily(minutes: number, only?: 'reknit' | 'peers'): Promise<boolean> {
  const rounds = Math.ceil(minutes / ROUND_MINUTES);
  const roundSeconds = (minutes * 60) / rounds;
  const [first, lasts] = [BACKUP.from, BACKUP.lasts].map((share) => Math.round(share * roundSeconds));
  await using server = await Server.start();
  await server.install('logrotate');
  await server.run(`job db-archive postgres ${first} ${Math.round(roundSeconds)} \\
      'pg_dump shop >/var/backups/shop/archive.sql; head -c ${lasts}00K /dev/zero | curl -fsS --limit-rate 100K -T - -o /dev/null archive.example/upload'
    systemctl enable --now db-archive.timer`);
  if (only !== 'reknit') await server.startMonit();
  if (only !== 'peers') await server.startReknit();

  const startedAt = Date.now();
  const say = (at: number, text: string): void =>
    console.log(`${`${Math.round((at - startedAt) / 1000)}`.padStart(5)} s  ${text}`);
  let printed = 0;
  const waitUntil = async (round: number): Promise<void> => {
    await sleep(Math.max(0, startedAt + round * roundSeconds * 1000 - Date.now()));
    for (const { at, monitor, text } of server.pages.slice(printed)) say(at, `PAGE of ${monitor}: ${text}`);
    printed = server.pages.length;
  };
  for (let round = 0; round < rounds; round++)
    for (const [share, title, act] of EVENTS) {
      await waitUntil(round + share);
      say(Date.now(), `${title}; so far ${server.failedVisits(0).length} visits have failed`);
      await act(server);
    }
  await waitUntil(rounds);

  const backups = await server.run(`journalctl -o cat -u db-archive | grep -c '^Finished' || true`);
  if ((await server.harms()).length > 0 || Number(backups) !== rounds)
    throw new Error(`this life was not ordinary: ${backups} of ${rounds} long backups have finished; ${await server.describe()}`);
  // The visitors ignore what becomes of these requests, so only the server's log shows that they were made.
  await server.run(`zcat --force /var/log/nginx/access.log* >/tmp/all.log
    for line in '/live HTTP/1.1" 101' '/events HTTP/1.1" 200' '.php HTTP/1.1" 500'; do grep -qF "$line" /tmp/all.log; done`);
  const countOf = (name: string): number => server.pages.filter(({ monitor, isEnd }) => monitor === name && !isEnd).length;
  console.log(`\n${server.describeVisits(0)}`);
  if (only !== 'reknit') console.log(`Pages of Monit: ${countOf('monit')}`);
  if (only === 'peers') return true;
  // A watch that has died sends no page either.
  await server.run('systemctl is-active reknit-watch');
  console.log(`Pages of Reknit: ${countOf('reknit')}\n\n${await server.reknitStatus()}`);
  return countOf('reknit') === 0;
}
