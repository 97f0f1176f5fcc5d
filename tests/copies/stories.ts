// Scripted troubles of a real database on three hosts, with the commands that an operator then types. A story throws if it goes wrong.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, readlinkSync, rmSync, statfsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { CopyState } from '@reknit/engine';
import { DATABASES, PASSWORD } from '../failover/databases.js';
import { HOSTS, type Host } from '../failover/machines.js';
import { AGENT } from '../failover/systems/reknit.js';
import type { CopySite } from './site.js';

/** No write of the site has this id. */
const UNSERVED = 1_000_000;
/** PostgreSQL runs on this much, and a clone of it does not fit. */
const FREE_BYTES = 75 * 2 ** 20;

const replicasOf = ({ primary }: CopySite): Host[] => HOSTS.filter((host) => host !== primary);
const dataOf = ({ machines }: CopySite, host: Host): string => join(machines.diskOf(host), 'data');

/** Returns all that the command has printed. */
async function reknit(site: CopySite, host: Host, words: string, expectedCode = 0): Promise<string> {
  const { code, output, errors } = await site.reknit.run(host, words.split(' '));
  assert.equal(code, expectedCode, `reknit ${words} exits with ${code}: ${output}${errors}`);
  return output + errors;
}

async function copyOn(site: CopySite, host: Host): Promise<CopyState | undefined> {
  const { output } = await site.reknit.run(host, ['copies', 'db', '--json']);
  const { copies = [] }: { copies?: CopyState[] } = JSON.parse(output || '{}');
  return copies.find((each) => each.host === host);
}

const reaches = (site: CopySite, host: Host, state: CopyState['state']): Promise<void> =>
  site.waitFor(`the state ${state} on ${host}`, async () => (await copyOn(site, host))?.state === state);

/** The copy can be read, and `status` objects. */
async function isKept(site: CopySite, host: Host, ids: readonly number[]): Promise<void> {
  await reaches(site, host, 'kept');
  await site.waitFor('the writes of the kept copy', () => site.allHave([host], ids));
  await site.waitFor('the objection of status', async () => /reknit copies db/.test((await site.complaints()).join()));
}

/** All hosts have the site's writes, and none has those that were given up. */
async function heals(site: CopySite, givenUp: readonly number[] = []): Promise<void> {
  site.writes = [...site.writes, ...(await site.writeBatch(HOSTS))];
  await site.waitFor('a healthy site', async () => (await site.complaints()).length === 0);
  assert.ok(await site.allHave(HOSTS, site.writes), 'a write is lost');
  for (const host of HOSTS) assert.deepEqual(await site.read(host, givenUp), []);
}

async function run(site: CopySite, host: Host, words: readonly string[]): Promise<void> {
  const { code, output, errors } = await site.machines.run(host, ['runuser', '-u', site.kind, '--', ...words]);
  assert.equal(code, 0, `${words.join(' ')}: ${output}${errors}`);
}

/** Call it while the host's server runs. */
function pgCtlOf(site: CopySite, host: Host): (...words: readonly string[]) => Promise<void> {
  const [pid] = site.machines.pids(host, DATABASES.postgres.mainProcess);
  const program = join(dirname(readlinkSync(`/proc/${pid}/exe`)), 'pg_ctl');
  return (...words) => run(site, host, [program, '-w', '-D', dataOf(site, host), ...words]);
}

/** The commit waits for no replica. */
function insertUnserved(site: CopySite, host: Host): Promise<void> {
  const url = `postgresql://postgres:${PASSWORD}@${site.machines.addressOf(host)}`;
  return run(site, host, ['psql', '-Xc', `set synchronous_commit = local; insert into writes values (${UNSERVED})`, url]);
}

async function promotedByHand(site: CopySite): Promise<void> {
  const [host] = replicasOf(site) as [Host];
  await reknit(site, site.primary, 'backup now --component db');
  // The agent would fence the server before it has taken a write, or has tried to archive its timeline.
  const thaw = site.machines.freeze(host, AGENT);
  await pgCtlOf(site, host)('promote');
  await insertUnserved(site, host);
  thaw();
  await isKept(site, host, [UNSERVED]);

  const restoreNow = async (): Promise<readonly number[]> => {
    site.writes = [...site.writes, ...(await site.writeBatch([site.primary]))];
    await sleep(1000);
    const moment = new Date().toISOString();
    await sleep(1000);
    const later = await site.writeBatch([site.primary]);
    await reknit(site, site.primary, 'backup verify --component db');
    await reknit(site, site.primary, `restore --component db --to ${moment} --confirm db`);
    return later;
  };
  await reknit(site, site.primary, `restore --component db --into ${site.machines.diskOf(site.primary)}/side`);
  await reknit(site, site.primary, `copies db --discard ${host} --yes`);
  await heals(site, [UNSERVED]);
  await heals(site, [UNSERVED, ...(await restoreNow())]);
}

/** All hosts lose power while the primary has a commit that no replica has. The replicas return, and one is promoted. */
async function outliveTail(site: CopySite): Promise<Host> {
  const [old, replicas] = [site.primary, replicasOf(site)];
  const reconnect = site.machines.drop([old], replicas, `ipproto tcp sport ${DATABASES.postgres.port}`);
  await insertUnserved(site, old);
  await site.machines.powerOff(HOSTS);
  reconnect();
  for (const host of replicas) site.reknit.boot(host);
  site.writes = [...site.writes, ...(await site.writeBatch(replicas))];
  return old;
}

async function withoutRoom(site: CopySite): Promise<void> {
  const old = await outliveTail(site);
  const disk = site.machines.diskOf(old);
  const { bavail, bsize } = statfsSync(disk);
  execFileSync('fallocate', ['-l', `${bavail * bsize - FREE_BYTES}`, join(disk, 'ballast')]);
  site.boot();
  await isKept(site, old, [UNSERVED]);
  await reknit(site, site.primary, `copies db --discard ${old} --yes`);
  await reaches(site, old, 'streaming');
  rmSync(join(disk, 'ballast'));
  await heals(site, [UNSERVED]);
}

async function withoutAgentDirectory(site: CopySite): Promise<void> {
  const old = await outliveTail(site);
  site.volumes.erase(old, 'agent');
  site.boot();
  await heals(site, [UNSERVED]);
  const aside = readdirSync(site.machines.diskOf(old)).find((name) => name.startsWith('data.reknit-kept-'));
  assert.ok(aside !== undefined, 'the old copy is not set aside');
  await site.waitFor('a page that names it', async () => JSON.stringify(site.openPages(0)).includes(aside));
}

/** Two hosts go back to before these writes, so only the third has them, and it returns after the last primary serves again. */
async function returnLate(site: CopySite, ballastBytes: number): Promise<{ late: Host; lead: readonly number[] }> {
  const [primary, [other, late]] = [site.primary, replicasOf(site) as [Host, Host]];
  const parts = ['database', 'agent'] as const;
  // The append-only file is written once a second.
  await sleep(2000);
  for (const host of [other, primary]) site.volumes.snapshot(host, parts);
  const connection = await DATABASES.redis.connect(site.machines.addressOf(primary), DATABASES.redis.port);
  await connection.writeBallast(ballastBytes).finally(connection.close);
  const lead = await site.writeBatch(HOSTS);
  await sleep(2000);
  await site.machines.powerOff(HOSTS);
  for (const host of [primary, other]) for (const part of parts) site.volumes.revert(host, part);
  for (const host of [primary, other]) site.reknit.boot(host);
  const told = async (): Promise<string> => (await site.complaints()).join();
  await site.waitFor('the wait for the late host', async () => /waits up to 30 s for db-\d on/.test(await told()));
  site.writes = [...site.writes, ...(await site.writeBatch([primary, other]))];
  site.boot();
  return { late, lead };
}

async function lateWithinMaxLag(site: CopySite): Promise<void> {
  await heals(site, (await returnLate(site, 1)).lead);
}

async function lateBeyondMaxLag(site: CopySite): Promise<void> {
  const { late, lead } = await returnLate(site, 3 * 2 ** 20);
  await isKept(site, late, lead);
  assert.match(await reknit(site, site.primary, `host remove ${late}`, 1), /has a kept copy of db/);
  await reknit(site, site.primary, `copies db --discard ${late} --yes`);
  await heals(site, lead);
}

/** Stops the fleet, and serves one write from this host's data. */
async function serveByHand(site: CopySite, host: Host): Promise<void> {
  const data = dataOf(site, host);
  const pgCtl = site.kind === 'postgres' ? pgCtlOf(site, host) : undefined;
  // A primary that stops first hands its role over, perhaps to this host.
  for (const hosts of [replicasOf(site), [site.primary]]) await Promise.all(hosts.map((each) => reknit(site, each, 'down')));
  await site.machines.powerOff(HOSTS);
  if (pgCtl !== undefined) {
    rmSync(join(data, 'standby.signal'));
    await pgCtl('start', '-l', `${data}.log`, '-o', `-c config_file=${data}.reknit/standalone/postgresql.conf`);
    await insertUnserved(site, host);
    return await pgCtl('stop');
  }
  await run(site, host, ['redis-server', '--dir', data, '--appendonly', 'yes', '--daemonize', 'yes']);
  const ask = async (...words: readonly string[]) => (await site.machines.run(host, ['redis-cli', ...words])).output.trim();
  await site.waitFor('a write by hand', async () => (await ask('hset', 'writes', `${UNSERVED}`, 'by hand')) === '1');
  await ask('shutdown');
  await site.waitFor('its exit', async () => site.machines.pids(host).length === 0);
}

async function discardedInElection(site: CopySite): Promise<void> {
  const [asked, host] = replicasOf(site) as [Host, Host];
  await serveByHand(site, host);
  site.boot();
  await site.waitFor('a plan', async () => (await site.reknit.pendingApprovals(asked)).length > 0);
  const listed = await reknit(site, asked, 'copies db');
  assert.match(listed, new RegExp(`on ${host} +detached, written by hand .*--discard db-`, 's'));
  assert.equal(listed.match(/written by hand/g)?.length, 1);
  assert.match(await reknit(site, asked, `copies db --promote ${host} --yes`, 1), /approve the plan/);
  assert.match(await reknit(site, asked, `copies db --discard ${host}`, 1), /would lose what only db-\d has/);
  assert.ok(await site.allHave([host], [UNSERVED]), 'the copy has changed without --yes');
  await reknit(site, asked, `copies db --discard ${host} --yes`);
  await heals(site, [UNSERVED]);
  assert.doesNotMatch(await reknit(site, asked, 'copies db'), /written by hand|discarded/);
}

export const STORIES = {
  promotedByHand,
  withoutRoom,
  withoutAgentDirectory,
  lateWithinMaxLag,
  lateBeyondMaxLag,
  discardedInElection,
};
