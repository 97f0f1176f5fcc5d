// One round on a member's files: copy a stopped cluster, damage one file of n1, start all members, and compare what n1
// serves with what was acknowledged. n1 may refuse if it names the damage; one of three is then replaced as an agent would
// do it, and must serve everything afterwards.
import { deepStrictEqual, equal, match, ok } from 'node:assert/strict';
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createPutRequest, createRequestOp } from '@reknit/etcd-api';
import { PROTOCOL_NAMES } from '@reknit/store';
import { damageFile } from './damage-file.mjs';
import { FileCluster } from './file-cluster.mjs';

/** Every file of a data directory belongs to the first kind that matches it. */
export const MEMBER_FILES = {
  log: /wal-\w+\.log$/,
  state: /pages-\d+$/,
  current: /CURRENT$/,
  json: /\.json$/,
  other: /./,
};

const OPTIONS = { segmentBytes: 64 * 1024, electionTimeout: 200, heartbeatInterval: 20 };
const HISTORIES = { whole: {}, shortened: { snapshotCount: 10, catchupEntries: 5 } };
const DAMAGE_CODES = /^(log-damaged|data-directory-damaged|lost-write)$/;
const EVERYTHING = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) };
const KEYS = 150;
const LEASE = 7n;

/** @param say takes what was damaged, before anything reads it @returns {Promise<string>} the outcome */
export async function memberRound({ kind, size, prng, home, directory, say }) {
  const protocol = PROTOCOL_NAMES[prng.below(PROTOCOL_NAMES.length)];
  const history = prng.chance(0.5) ? 'whole' : 'shortened';
  const options = { ...OPTIONS, ...HISTORIES[history], protocol };
  const name = `${size}-${protocol}-${history}`;
  // The template is kept on disk, so that it outlives a worker that dies.
  const template = join(home, `${name}.json`);
  if (!existsSync(template)) writeFileSync(template, JSON.stringify(await makeTemplate(join(home, name), size, options)));
  const { files, expected } = JSON.parse(readFileSync(template, 'utf8'));
  for (const folder of new Set(files.map(dirname))) mkdirSync(join(directory, folder), { recursive: true });
  for (const file of files) copyFileSync(join(home, name, file), join(directory, file));
  const candidates = files.filter((file) => file.startsWith('n1/') && kindOf(file) === kind);
  // The keys are in the keyspace `default`, so its files are drawn more often.
  const weighted = candidates.flatMap((file) => (file.includes('/default/') ? [file, file, file] : [file]));
  const file = weighted[prng.below(weighted.length)];
  say(`${protocol}, ${history} log, ${file}: ${damageFile(join(directory, file), prng)}`);
  const cluster = new FileCluster(directory, size, options);
  const outcome = await judge(cluster, expected);
  await cluster.stop();
  if (kind === 'state' && history === 'whole') match(outcome, /harmless|mended/, 'the state was not rebuilt from a whole log');
  return outcome;
}

const kindOf = (file) => Object.keys(MEMBER_FILES).find((kind) => MEMBER_FILES[kind].test(file));

async function judge(cluster, expected) {
  const [victim, peer] = cluster.members;
  for (const member of cluster.members) member.start();
  await cluster.until(() => victim.ready || victim.refusal !== undefined, 'n1 is ready, or refuses');
  const failure = victim.refusal?.message ?? (await exercise(cluster, victim, expected));
  if (failure === undefined) return victim.errors.length > 0 ? 'mended' : 'harmless';
  if (victim.refusal === undefined) ok(victim.store.rot.length > 0, `n1 reports no damage, but answers: ${failure}`);
  else match(victim.refusal.code, DAMAGE_CODES, `n1 gives another cause than damage: ${victim.refusal.message}`);
  if (peer === undefined) return victim.refusal === undefined ? 'reported' : 'refused';
  await replace(cluster, victim, peer);
  equal(await exercise(cluster, victim, expected), undefined);
  return 'replaced';
}

/** Reads everything, then writes and flushes. Throws at a wrong answer. @returns the first refusal */
async function exercise(cluster, member, expected) {
  const { failure, content } = await contentOf(member, expected.revision);
  if (failure !== undefined) return failure;
  deepStrictEqual(content, expected, 'n1 serves something else than was acknowledged');
  const written = await member.call('KV', 'Put', { key: Buffer.from('later'), value: Buffer.alloc(5000) });
  if (written.failure === undefined) await flush(cluster, member);
  return written.failure ?? member.refusal?.message;
}

async function contentOf(member, revision) {
  const range = await member.call('KV', 'Range', EVERYTHING);
  if (range.failure !== undefined) return range;
  const history = await member.call('Maintenance', 'HashKV', { revision: Math.min(revision, range.header.revision) });
  if (history.failure !== undefined) return history;
  const lease = await member.call('Lease', 'LeaseTimeToLive', { ID: LEASE, keys: true });
  if (lease.failure !== undefined) return lease;
  const text = (bytes) => Buffer.from(bytes).toString('latin1');
  const kvs = range.kvs.map((kv) =>
    [text(kv.key), text(kv.value), kv.createRevision, kv.modRevision, kv.version, kv.lease].join(),
  );
  const keys = kvs.filter((kv) => kv.startsWith('key-'));
  return { content: { revision: history.hashRevision, hash: history.hash, keys, leased: lease.keys.map(text).sort() } };
}

async function flush(cluster, member) {
  const group = member.store.group('default');
  const { index } = group.space.applied;
  group.dropLogThrough(index);
  await cluster.until(() => group.space.flushed.index >= index || member.refusal !== undefined, 'the state is flushed');
}

async function replace(cluster, victim, peer) {
  victim.stop();
  const insist = async (method, request) => {
    for (let tries = 1; ; tries++) {
      const { failure } = await peer.call('Cluster', method, request);
      if (failure === undefined) return;
      ok(tries < 50, `${method}: ${failure}`);
      await cluster.pass(OPTIONS.electionTimeout);
    }
  };
  const { id, peerUrls } = peer.store.cluster.members.find(({ name }) => name === 'n1');
  await insist('MemberRemove', { ID: id });
  await insist('MemberAdd', { peerURLs: peerUrls });
  victim.join();
  await cluster.until(() => victim.ready && !victim.store.isLearner, 'the new n1 votes');
}

/** History, tombstones, long keys, values over several pages, a lease and a compaction; the last writes are in the log only. */
async function makeTemplate(directory, size, options) {
  const cluster = new FileCluster(directory, size, options);
  const [first] = cluster.members;
  const call = async (...words) => equal((await first.call(...words)).failure, undefined);
  const keyOf = (at) => Buffer.from(`key-${at}`.padEnd(at % 70 === 0 ? 1000 : 0, '.'));
  const put = (numbers, version) => {
    const success = numbers.map((at) => {
      const value = Buffer.from(`${at} ${version}`.padEnd(at % 77 === 0 ? 5000 : 30, '.'));
      return createRequestOp({ requestPut: createPutRequest({ key: keyOf(at), value, lease: at % 9 === 0 ? LEASE : 0n }) });
    });
    return call('KV', 'Txn', { success });
  };
  for (const member of cluster.members) member.start();
  await cluster.until(() => cluster.members.every(({ ready }) => ready), 'all members are ready');
  await call('Lease', 'LeaseGrant', { ID: LEASE, TTL: 3600 });
  for (let at = 0; at < KEYS; at += 6) await put([at, at + 1, at + 2, at + 3, at + 4, at + 5], 1);
  for (let at = 0; at < KEYS; at += 20) await put([at, at + 1], 2);
  await call('KV', 'Compact', { revision: KEYS / 6 + 4, physical: true }, 'Compaction');
  await call('KV', 'DeleteRange', { key: keyOf(3), rangeEnd: keyOf(4) });
  await cluster.pass(8000);
  for (let at = 0; at < KEYS; at += 31) await put([at], 3);
  const { content: expected } = await contentOf(first, Number.POSITIVE_INFINITY);
  await cluster.stop();
  const files = readdirSync(directory, { recursive: true }).filter((file) => statSync(join(directory, file)).isFile());
  return { files: files.sort(), expected };
}
