// Reads what a deployment holds. The release that writes a set and the version that opens it answer the same questions.
import { createHash } from 'node:crypto';
import type { Client } from '@reknit/client';
import type { RoleRecord } from '@reknit/failover';
import type { Incident } from '@reknit/model';
import { type Deployment, PASSWORD, PORTS } from './deployment.ts';

export interface Keys {
  readonly keys: readonly string[];
  readonly leases: readonly string[];
}

export interface Group extends Keys {
  readonly revision: number;
  /** The oldest revision that a watch can start from. */
  readonly firstRevision: number;
  readonly events: readonly string[];
}

export interface Records {
  readonly members: readonly string[];
  readonly users?: readonly string[];
  readonly incidents: readonly Incident[];
  readonly modes: readonly object[];
  /** By host. */
  readonly history?: Readonly<Record<string, readonly object[]>>;
  /** The list that Redis holds. */
  readonly notes?: readonly string[];
}

export interface Content extends Records {
  /** By the name of the keyspace or of the shard. */
  readonly groups: Readonly<Record<string, Group>>;
  /** A moment that the store's backup covers, and the keys at that moment. */
  readonly backup?: { readonly at: string; readonly groups: Readonly<Record<string, Keys>> };
}

/** The groups that hold the keys of clients. */
export const groupsOf = ({ has }: Deployment): readonly string[] => [
  'default',
  ...(has.keyspaces ? ['orders/0', 'orders/1'] : []),
];

function show(bytes: Uint8Array, bytesMax: number = 100): string {
  if (bytes.length <= bytesMax)
    return Buffer.from(bytes)
      .toString('latin1')
      .replace(/[^ -~]/g, encodeURIComponent);
  return `${bytes.length} bytes ${createHash('sha256').update(bytes).digest('hex').slice(0, 16)}`;
}

type Version = Awaited<ReturnType<Client['kv']['range']>>['kvs'][number];

const describeVersion = ({ key, value, createRevision, modRevision, version, lease }: Version): string =>
  `${show(key)} = ${show(value, 30)}, created ${createRevision}, modified ${modRevision}, version ${version}, lease ${lease}`;

/** The agents' own leases last for seconds, and are left out. */
async function leasesOf(client: Client): Promise<readonly string[]> {
  const { leases } = await client.leases.list();
  const answers = await Promise.all(leases.map(({ ID }) => client.leases.timeToLive(ID, { keys: true })));
  return answers
    .filter(({ grantedTTL }) => grantedTTL > 3600)
    .map(
      ({ ID, grantedTTL, keys }) =>
        `${ID} lasts ${grantedTTL} s, and holds ${keys
          .map((key) => show(key))
          .toSorted()
          .join(' ')}`,
    )
    .toSorted();
}

async function eventsOf(client: Client, startRevision: number, last: number): Promise<readonly string[]> {
  const lines: string[] = [];
  await using watch = client.watch({ key: '', prefix: true, startRevision });
  for await (const { revision, events } of watch) {
    if (revision <= last) lines.push(...events.map(({ type, kv }) => `${type} ${describeVersion(kv)}`));
    if (revision >= last) break;
  }
  return lines;
}

/** Without a revision it reads the newest keys. */
export async function readKeys(client: Client, revision: number = 0): Promise<Keys> {
  const { kvs } = await client.kv.range({ key: '', prefix: true, revision });
  return { keys: kvs.map(describeVersion), leases: await leasesOf(client) };
}

export async function readUsers(deployment: Deployment, port: number = PORTS.store): Promise<readonly string[]> {
  const ask = (words: string): Promise<string> => deployment.etcdctl(words, port);
  const lines: string[] = [];
  for (const kind of ['user', 'role'])
    for (const name of (await ask(`${kind} list`)).split('\n'))
      lines.push((await ask(`${kind} get ${name}`)).replace(/\s+/g, ' '));
  for (const [password, key] of [
    [PASSWORD, 'shop/name'],
    [PASSWORD, 'private/name'],
    ['wrong', 'shop/name'],
  ]) {
    const outcome = await ask(`--user=app:${password} get ${key}`).then(
      () => 'allowed',
      ({ stderr }) => /Error: (.*)/.exec(stderr)?.[1],
    );
    lines.push(`app reads ${key} with the password ${password}: ${outcome}`);
  }
  return lines;
}

export const readNotes = async (deployment: Deployment): Promise<readonly string[]> =>
  (await deployment.redis(await deployment.primary(), 'lrange', 'notes', '0', '-1')).split('\n');

type Positions = Readonly<Record<string, { readonly firstRevision: number; readonly revision?: number }>>;

async function byName<Found>(names: readonly string[], read: (name: string) => Promise<Found>): Promise<Record<string, Found>> {
  return Object.fromEntries(await Promise.all(names.map(async (name) => [name, await read(name)])));
}

export const readNewestKeys = (deployment: Deployment, port: number = PORTS.store): Promise<Record<string, Keys>> =>
  byName(groupsOf(deployment), (name) => readKeys(deployment.client(name, port)));

/** Without a `revision`, it reads up to the newest. */
export const readGroups = (deployment: Deployment, positions: Positions): Promise<Content['groups']> =>
  byName(Object.keys(positions), async (name) => {
    const client = deployment.client(name);
    const newest = (await client.kv.range({ key: 'absent' })).header!.revision;
    const { firstRevision, revision: wanted = newest } = positions[name]!;
    const revision = Math.min(newest, wanted);
    return {
      revision,
      firstRevision,
      ...(await readKeys(client, revision)),
      events: await eventsOf(client, firstRevision, revision),
    };
  });

export async function readRecords(deployment: Deployment): Promise<Records> {
  const { has, hosts } = deployment;
  const first = hosts[0]!;
  const notes = has.cache ? await readNotes(deployment) : undefined;
  const { incidents } = await deployment.json<Pick<Records, 'incidents'>>(first, 'incidents', '--last', '100');
  const { modes } = await deployment.json<Pick<Records, 'modes'>>(first, 'status');
  const history: Record<string, readonly object[]> = {};
  if (has.history)
    for (const host of hosts) history[host] = (await deployment.json<{ revisions: object[] }>(host, 'history')).revisions;
  const client = deployment.client();
  const { members } = await client.cluster.memberList();
  return {
    members: members.map(({ ID, name, peerURLs }) => `${name} ${ID} ${peerURLs}`).toSorted(),
    ...(has.users && { users: await readUsers(deployment) }),
    incidents,
    modes,
    ...(has.history && { history }),
    ...(notes && { notes }),
  };
}

/** Every version of a database's record in the store, oldest first. */
export async function readRoleRecords(deployment: Deployment, component: string): Promise<readonly RoleRecord[]> {
  const [client, key] = [deployment.client('_system'), `reknit/roles/${component}/record`];
  const [newest] = (await client.kv.range({ key })).kvs;
  const records: RoleRecord[] = [];
  await using watch = client.watch({ key, startRevision: 1 });
  for await (const { revision, events } of watch) {
    records.push(...events.map(({ kv }) => JSON.parse(Buffer.from(kv.value).toString())));
    if (revision >= newest!.modRevision) break;
  }
  return records;
}
