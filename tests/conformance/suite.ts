// The checks of one target: etcd, Reknit under a protocol, a sharded keyspace, or the endpoint that main.mjs was given.
import { execFileSync } from 'node:child_process';
import { Members } from '@reknit/drill/kit';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { createClient } from '../../packages/client/src/index.js';
import { LAUNCHER } from '../support/reknit-command.js';
import { authChecks } from './checks/auth.js';
import { clusterChecks } from './checks/cluster.js';
import { compactChecks } from './checks/compact.js';
import { configuredChecks } from './checks/configured.js';
import { gatewayChecks } from './checks/gateway.js';
import { healthChecks } from './checks/health.js';
import { kvChecks } from './checks/kv.js';
import { leaseChecks } from './checks/lease.js';
import { electionChecks, lockChecks } from './checks/lock-and-election.js';
import { maintenanceChecks } from './checks/maintenance.js';
import { outageChecks } from './checks/outage.js';
import { permissionChecks } from './checks/permissions.js';
import { txnChecks } from './checks/txn.js';
import { watchChecks } from './checks/watch.js';
import { Client, PATIENCE_MS } from './client.js';
import { type Checks, Probe } from './probe.js';

const SECTIONS = {
  KV: kvChecks,
  Txn: txnChecks,
  Watch: watchChecks,
  Lease: leaseChecks,
  Lock: lockChecks,
  Election: electionChecks,
  Compact: compactChecks,
  Gateway: gatewayChecks,
  Health: healthChecks,
  Auth: authChecks,
  Permissions: permissionChecks,
  Maintenance: maintenanceChecks,
  Cluster: clusterChecks,
  Outage: outageChecks,
  Configured: configuredChecks,
};

interface Target {
  readonly name: string;
  /** Without a command, the name is the URL of a running server. */
  readonly command?: readonly string[];
  /** No check is left out because of the version that the server reports. */
  readonly hasEveryFeature?: boolean;
  /** The checks use a keyspace of one shard, through a member that holds no replica of it. */
  readonly isRelayed?: boolean;
}

interface Needs {
  readonly version?: string;
  readonly wholeCluster?: boolean;
  readonly ownServers?: boolean;
}

const { CONFORMANCE_WHOLE_CLUSTER } = process.env;

export const reknitWith = (protocol: string): Target => ({
  name: `reknit-${protocol}`,
  command: [process.execPath, LAUNCHER, 'node', `--protocol=${protocol}`],
  hasEveryFeature: true,
});

/** The other sections are about the cluster, which a keyspace shares with `default`. */
const KEYSPACE_SECTIONS: readonly string[] = ['KV', 'Txn', 'Watch', 'Lease', 'Lock', 'Election', 'Compact'];

/** Starts the members, and returns the URL of the keyspace's listener on one that holds no replica. */
async function startWithKeyspace(servers: Members): Promise<string> {
  const { members } = servers;
  const urls = members.map(({ sparePort }) => `http://127.0.0.1:${sparePort}`);
  await Promise.all(members.map((member, at) => member.start({ 'listen-keyspace': `orders=${urls[at]}` })));
  await using client = createClient({ endpoints: members[0]!.clientUrl, timeoutMs: PATIENCE_MS });
  await client.keyspaces.create('orders', { shards: 1, replicas: 3 });
  const [shard] = (await client.keyspaces.describe('orders')).shards;
  const at = members.findIndex(({ name }) => !shard!.members.includes(name));
  await client.keyspace('orders').get('any', { endpoint: members[at]!.clientUrl });
  return urls[at]!;
}

const isOlder = (version: string, other: string): boolean => version.localeCompare(other, 'en', { numeric: true }) < 0;

function describeTarget({ name, command, hasEveryFeature, isRelayed }: Target): void {
  let servers: Members;
  let url = name;
  let client: Client;
  let version: string;
  const leftOut: string[] = [];

  beforeAll(async () => {
    if (command !== undefined) {
      // etcd 3.6 gave its experimental flags plain names, and 3.7 knows only those.
      const isOldEtcd = command[0] === 'etcd' && /Version: 3\.[45]\./.test(`${execFileSync('etcd', ['--version'])}`);
      const flags = { 'bcrypt-cost': 4, [`${isOldEtcd ? 'experimental-' : ''}watch-progress-notify-interval`]: '300ms' };
      servers = await Members.plan(isRelayed ? 4 : 3, { command, flags });
      url = isRelayed ? await startWithKeyspace(servers) : (await servers.start()).members[0]!.clientUrl;
    }
    client = new Client(url);
    ({ version } = await client.call('Status'));
  });

  afterAll(async () => {
    client?.close();
    await servers?.close();
    if (leftOut.length > 0) process.stdout.write(`Left out on ${name} (${version}):\n${leftOut.sort().join('')}`);
  });

  function reasonToLeaveOut(needs: Needs): string | undefined {
    if (command === undefined && needs.ownServers) return 'needs servers of its own';
    if (command === undefined && needs.wholeCluster && !CONFORMANCE_WHOLE_CLUSTER) return 'needs --whole-cluster';
    if (!hasEveryFeature && needs.version && isOlder(version, needs.version)) return `needs etcd ${needs.version}`;
    return undefined;
  }

  const checksWith = (section: string, needs: Needs): Checks => ({
    check: (title, run) =>
      test(title, async ({ skip, onTestFinished }) => {
        const reason = reasonToLeaveOut(needs);
        if (reason !== undefined) {
          leftOut.push(`  ${reason}: ${section}: ${title}\n`);
          skip(reason);
        }
        const probe = new Probe(url, client, servers);
        onTestFinished(() => probe.cleanUp());
        await run(probe);
      }),
    since: (first) => checksWith(section, { ...needs, version: first }),
    get wholeCluster() {
      return checksWith(section, { ...needs, wholeCluster: true });
    },
    get ownServers() {
      return checksWith(section, { ...needs, ownServers: true });
    },
  });

  for (const [section, register] of Object.entries(SECTIONS))
    if (!isRelayed || KEYSPACE_SECTIONS.includes(section)) describe(section, () => register(checksWith(section, {})));
}

export function describeConformance(target: Target): void {
  describe(target.name, () => describeTarget(target));
}
