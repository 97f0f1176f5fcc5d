// PostgreSQL's backup under writes, two failovers and an outage of the archive. Then the table is dropped, and restored to random moments.
import { execFileSync, execSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readdirSync, renameSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { objectionsToRestore } from '@reknit/drill/kit';
import { PASSWORD } from './databases.js';
import { HOSTS, type Host } from './machines.js';
import type { DatabaseSite } from './site.js';
import type { Reknit } from './systems/reknit.js';

/** It fills a segment of the WAL. */
const SEGMENT_BYTES = 16 * 2 ** 20;
const IDS = 'select id from writes order by 1';

const psql = (host: string, text: string): string =>
  execFileSync('psql', ['-XAt', '-h', host, '-U', 'postgres', '-c', text], {
    env: { ...process.env, PGPASSWORD: PASSWORD },
    encoding: 'utf8',
    stdio: 'pipe',
  }).trim();

const judge = (site: DatabaseSite, ids: string, moment: number): string[] =>
  objectionsToRestore(site.checker.writes, new Set(ids.split('\n').map(Number)), moment).map(
    (text) => `the restore to ${new Date(moment).toISOString()}: ${text}`,
  );

async function ofDatabase(site: DatabaseSite, host: Host, ...words: readonly string[]): Promise<{ startCommand: string }> {
  const { code, output, errors } = await (site.system as Reknit).run(host, [...words, '--component', 'db', '--json']);
  if (code !== 0) throw new Error(`reknit ${words.join(' ')} on ${host}: ${output}${errors}`);
  return JSON.parse(output);
}

export async function runRestores(site: DatabaseSite, { seed, count }: { readonly seed: string; readonly count: number }) {
  await ofDatabase(site, 'a', 'backup', 'now');
  const from = Date.now();
  await failOverTwice(site);
  const to = Date.now();
  await site.service();
  await site.checker.stop();
  psql(site.machines.addressOf(site.primary), 'drop table writes');
  // Each moment has a part of the run to itself, so that some fall into the outage and the failovers.
  const random = (at: number): number => createHash('sha256').update(`${seed} ${at}`).digest().readUInt32BE() / 2 ** 32;
  const moments = Array.from({ length: count }, (_, at) => Math.floor(from + ((to - from) * (at + random(at))) / count));
  const objections: string[] = [];
  const rows: number[] = [];
  for (const [at, moment] of moments.entries()) {
    const ids = await readSideCopy(site, HOSTS[at % HOSTS.length]!, moment);
    objections.push(...judge(site, ids, moment));
    rows.push(ids.split('\n').length);
  }
  objections.push(...(await restoreWithoutOneReplica(site, moments[count >> 1]!)));
  return { objections, rows };
}

/** The first primary is lost with a backlog, and stays away until its successor has archived that. */
async function failOverTwice(site: DatabaseSite): Promise<void> {
  const { machines, checker } = site;
  const place = machines.path('backup');
  await sleep(3000);
  renameSync(place, `${place}.away`);
  for (const _ of [1, 2]) {
    await checker.ask(site.primary, (connection) => connection.writeBallast(SEGMENT_BYTES));
    await sleep(3000);
  }
  await losePrimary(site);
  await sleep(3000);
  renameSync(`${place}.away`, place);
  await ofDatabase(site, site.primary, 'backup', 'verify');
  site.boot();
  await site.settle();
  await losePrimary(site);
  site.boot();
  await site.settle();
}

async function losePrimary(site: DatabaseSite): Promise<void> {
  await site.machines.powerOff([site.primary]);
  await site.service();
}

async function readSideCopy(site: DatabaseSite, host: Host, moment: number): Promise<string> {
  const into = `${site.machines.diskOf(host)}/copy`;
  const { startCommand } = await ofDatabase(site, host, 'restore', '--to', new Date(moment).toISOString(), '--into', into);
  execSync(startCommand, { cwd: '/' });
  const ids = psql(into, IDS);
  execSync(startCommand.replace(' start ', ' stop -m immediate '), { cwd: '/' });
  rmSync(into, { recursive: true });
  return ids;
}

/** The synchronous replica has the most WAL of all, and returns when the restored primary is lost. */
async function restoreWithoutOneReplica(site: DatabaseSite, moment: number): Promise<readonly string[]> {
  const { machines, primary } = site;
  const [absent, present] = (await site.replicas()) as [Host, Host];
  const ask = (host: Host, text: string): string => psql(machines.addressOf(host), text);
  const waitUntil = (what: string, isTrue: () => boolean | Promise<boolean>) =>
    site.waitFor(what, async () => ((await isTrue()) ? undefined : 'not yet'));
  await machines.powerOff([absent]);
  await ofDatabase(site, present, 'restore', '--to', new Date(moment).toISOString(), '--confirm', 'db');
  const ids = ask(present, IDS);
  await waitUntil(
    'a successor',
    async () => ask(primary, IDS) === ids && (await (site.system as Reknit).whyNoFailover(present)) === undefined,
  );
  await machines.powerOff([present]);
  site.system.boot(absent);
  const objections = new Set(judge(site, ids, moment));
  await waitUntil('the restored table on the replica that was away', () => {
    if (ask(absent, "select to_regclass('writes') is null and not pg_is_in_recovery()") === 't')
      objections.add(`${absent} serves the old history`);
    return ask(absent, IDS) === ids;
  });
  site.boot();
  await waitUntil('the restored table everywhere', () => HOSTS.every((host) => ask(host, IDS) === ids));
  await waitUntil('the removal of the old data', () =>
    HOSTS.every((host) => !readdirSync(machines.diskOf(host)).join().includes('replaced')),
  );
  return [...objections];
}
