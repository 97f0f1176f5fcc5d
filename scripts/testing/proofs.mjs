// The few files of the gate that prove each folder. The gate and `npm run test:affected` run them when the folder has changed.
//
// A row also holds for the subfolders that have none of their own. A name that begins with a package means a file in that package's
// `test/slow`. tests/proofs.test.ts checks the table, and budget.mjs has its caps.
const TABLE = {
  'bench/src': 'bench/test/slow/schedule',

  'packages/backup/src': 'backup/backup backup/histories backup/restorable',
  'packages/backup/src/follow': 'backup/backup tests/peers/follow',
  'packages/backup/src/keyspaces': 'cli/keyspace-backup',
  'packages/backup/src/move': 'tests/peers/move-round-trip',
  'packages/backup/src/storage': 'backup/s3 tests/peers/backup',

  'packages/base/src': 'simulator/cluster/first-seeds wal/damage',
  'packages/base/src/codes': 'tests/docs/references recovery/report/pages',
  'packages/base/src/generated': 'tests/docs/references',

  'packages/cli/src': 'cli/default-choice cli/status tests/e2e/bad-input',
  'packages/cli/src/commands': 'cli/config-check cli/init cli/keyspace cli/status tests/e2e/bad-input tests/e2e/one-machine',
  'packages/cli/src/embed': 'cli/embed/own-process cli/embed/start-cluster',
  'packages/cli/src/lab': 'tests/e2e/lab-command',
  'packages/cli/src/move': 'tests/peers/move-round-trip',
  'packages/cli/src/output': 'cli/status tests/e2e/on-call tests/e2e/one-machine',
  'packages/cli/src/simulate': 'cli/simulate',

  'packages/client/src': 'cli/client/keyspace cli/client/routes cli/client/values client/bursts client/silent-session',
  'packages/client/src/coordination': 'cli/client/coordination cli/client/operator-actions tests/peers/recipes',
  'packages/client/src/lease': 'cli/client/coordination client/silent-session',
  'packages/client/src/watch': 'cli/client/watch tests/peers/client-on-etcd',

  'packages/config/src': 'cli/config-check tests/slow/edits tests/slow/linear-parsers',

  'packages/consensus/src': 'consensus/failover consensus/raft/exhaustive simulator/cluster/first-seeds',
  'packages/consensus/src/paxos': 'consensus/paxos/exhaustive consensus/paxos/random simulator/cluster/first-seeds',
  'packages/consensus/src/reconfiguration': 'consensus/reconfiguration/exhaustive consensus/reconfiguration/random',
  'packages/consensus/src/zab': 'consensus/zab/exhaustive simulator/cluster/first-seeds',

  'packages/dashboard/src': 'tests/e2e/page-database tests/e2e/page-views',

  'packages/drill/src': 'tests/e2e/alone/reconfiguration',
  'packages/drill/src/drill/database': 'tests/e2e/database-drills',

  'packages/drivers/src': 'drivers/conformance drivers/process-driver',
  'packages/drivers/src/docker-run': 'tests/owners/docker-run',
  'packages/drivers/src/etcd': 'drivers/etcd-store-client drivers/existing-etcd',
  'packages/drivers/src/examine': 'drivers/examine',
  'packages/drivers/src/kinds': 'drivers/kinds/expand-kind tests/slow/new-kind',
  'packages/drivers/src/node': 'drivers/conformance host/agent/agent',
  'packages/drivers/src/owned': 'tests/owners/components',
  'packages/drivers/src/owners': 'tests/owners/adapters',
  'packages/drivers/src/peers': 'tests/e2e/database-tunnel',
  'packages/drivers/src/postgres':
    'tests/peers/postgres-databases tests/peers/postgres-driver tests/peers/postgres-passwords tests/peers/postgres-scan tests/peers/postgres-settings tests/peers/postgres-used',
  'packages/drivers/src/postgres/archive': 'tests/peers/postgres-archive',
  'packages/drivers/src/postgres/backup': 'tests/peers/postgres-backup tests/peers/postgres-copied-jobs',
  'packages/drivers/src/probes': 'drivers/declared-commands drivers/process-driver host/agent/health',
  'packages/drivers/src/process': 'drivers/memory-limits drivers/output-relays drivers/process-driver drivers/process-trees',
  'packages/drivers/src/proxy': 'host/agent/primary-route tests/e2e/program-proxy tests/slow/truth-clients',
  'packages/drivers/src/redis':
    'tests/peers/redis-adoption tests/peers/redis-driver tests/peers/redis-in-use tests/peers/redis-outside-writes tests/peers/redis-positions',
  'packages/drivers/src/redis/backup': 'tests/peers/redis-backup',
  'packages/drivers/src/upstreams': 'tests/peers/proxies',

  'packages/etcd-api/src': 'etcd-api/codec tests/peers/curl',
  'packages/etcd-snapshot/src': 'tests/peers/snapshot-round-trip',
  'packages/failure-detector/src': 'failure-detector/swim host/agent/gossip/gossip',
  'packages/grpc/src': 'grpc/framed tests/peers/curl tests/peers/etcdctl-watch',
  'packages/hashring/src': 'hashring/algorithms hashring/bounded-loads hashring/hash hashring/ketama hashring/rebalance',

  'packages/host/src': 'host/agent/components',
  'packages/host/src/agent': 'host/agent/agent host/agent/components host/agent/fencing-watchdog host/agent/watchdog',
  'packages/host/src/agent/backup': 'tests/e2e/backup-raft tests/slow/truth-backup-pages',
  'packages/host/src/agent/channels': 'tests/e2e/pages tests/peers/alertmanager',
  'packages/host/src/agent/dashboard': 'tests/e2e/dashboard-fleet',
  'packages/host/src/agent/desired': 'tests/slow/edits tests/slow/fleet-rollout tests/slow/rollback tests/slow/withdrawn',
  'packages/host/src/agent/gossip': 'host/agent/gossip/agents host/agent/gossip/gossip',
  'packages/host/src/agent/observe': 'host/agent/observe/traces tests/peers/prometheus',
  'packages/host/src/agent/passwords': 'tests/e2e/passwords',
  'packages/host/src/agent/remote': 'tests/e2e/dashboard-fleet tests/slow/remote-jobs',
  'packages/host/src/agent/tunnel': 'tests/e2e/database-tunnel',
  'packages/host/src/auth': 'tests/peers/etcdctl-auth',
  'packages/host/src/backup': 'host/backup/verify-backup tests/e2e/backup-raft',
  'packages/host/src/embedded': 'cli/embed/own-process host/self-heal',
  'packages/host/src/member': 'tests/e2e/deployments tests/e2e/node-life tests/slow/node-start',
  'packages/host/src/restore': 'tests/e2e/backup-raft tests/peers/snapshot-round-trip',
  'packages/host/src/tls': 'cli/certs tests/e2e/tls-company tests/e2e/tls-up',

  'packages/lab/src': 'tests/e2e/lab',

  'packages/mvcc/src':
    'mvcc/leases-crash mvcc/suite/corruption mvcc/suite/model mvcc/suite/range mvcc/suite/snapshot mvcc/suite/writes',
  'packages/mvcc/src/lmdb':
    'mvcc/copy-thread mvcc/damaged-file mvcc/defragment mvcc/lmdb-build mvcc/lmdb-free-list mvcc/suite/pages',
  'packages/mvcc/src/watch': 'store/api/watch store/watch-answers',

  'packages/operations/src/backup': 'tests/e2e/backup-raft cli/keyspace-backup',
  'packages/operations/src/bundle': 'cli/bundle/bundle',
  'packages/operations/src/cluster': 'cli/default-choice cli/status tests/e2e/bad-input tests/e2e/one-machine',
  'packages/operations/src/cluster/databases': 'tests/slow/database-backup tests/slow/edits tests/slow/interrupted-commands',
  'packages/operations/src/cluster/deploy': 'tests/slow/edits tests/slow/fleet-rollout tests/slow/rollback tests/slow/rollout',
  'packages/operations/src/cluster/fleet': 'operations/restart-on-all-hosts tests/slow/planned-moves tests/slow/stop-outlook',
  'packages/operations/src/cluster/orders': 'cli/restart tests/e2e/one-machine tests/e2e/orders',
  'packages/operations/src/common': 'tests/e2e/bad-input tests/e2e/secret-files',
  'packages/operations/src/dashboard': 'tests/e2e/dashboard-fleet tests/e2e/dashboard-server',
  'packages/operations/src/grow': 'cli/config-check tests/e2e/install-checks',
  'packages/operations/src/hosts': 'tests/e2e/host-change',
  'packages/operations/src/install': 'tests/e2e/install-checks',
  'packages/operations/src/keyspaces': 'cli/keyspace',
  'packages/operations/src/logs': 'cli/bundle/bundle tests/e2e/one-machine',
  'packages/operations/src/machines': 'cli/certs cli/init',
  'packages/operations/src/restore': 'tests/e2e/backup-raft tests/e2e/restore',
  'packages/operations/src/trust': 'tests/e2e/trust',
  'packages/operations/src/upgrade':
    'cli/upgrade operations/upgrade-one-machine tests/e2e/one-machine tests/e2e/upgrade-settings',

  'packages/operations/src/watch': 'tests/owners/watch',
  'packages/outbound/src': 'tests/e2e/http-proxy',

  'packages/recovery/src': 'recovery/engine/agent-death recovery/engine/random-inputs simulator/healing/healing',
  'packages/recovery/src/databases/backup': 'tests/slow/database-backup tests/slow/interrupted-commands',
  'packages/recovery/src/databases/replication':
    'simulator/failover/failover simulator/failover/mishaps tests/slow/only-instance',
  'packages/recovery/src/deploy/goals': 'tests/e2e/first-mistakes tests/slow/closing-steps',
  'packages/recovery/src/deploy/jobs': 'tests/slow/job-versions tests/slow/remote-jobs',
  'packages/recovery/src/deploy/rollout':
    'simulator/rollout/rollout tests/slow/database-changes tests/slow/fleet-rollout tests/slow/rollout',
  'packages/recovery/src/diagnose':
    'recovery/diagnose/diagnosis-properties recovery/engine/root-causes simulator/healing/healing',
  'packages/recovery/src/engine':
    'recovery/engine/agent-death recovery/engine/approval recovery/engine/dependants recovery/engine/random-inputs recovery/engine/restraint recovery/engine/starts tests/slow/truth-virtual',
  'packages/recovery/src/engine/roles':
    'simulator/failover/failover tests/slow/awaited-databases tests/slow/only-instance tests/slow/truth-failover-pages',
  'packages/recovery/src/fleet':
    'recovery/engine/stalls recovery/fleet/controller recovery/fleet/relocation tests/slow/planned-moves tests/slow/stop-guard',
  'packages/recovery/src/fleet/upstreams': 'tests/slow/upstreams',
  'packages/recovery/src/report':
    'recovery/report/one-account recovery/report/pages tests/slow/truth-regressions tests/slow/truth-virtual',
  'packages/recovery/src/state': 'recovery/engine/agent-death recovery/fleet/controller recovery/state/journal',

  'packages/runtime/src': 'runtime/node/disk runtime/node/tls runtime/simulated/crash simulator/cluster/first-seeds',

  'packages/simulator/src':
    'simulator/checkers/linearizability.property simulator/cluster/first-seeds simulator/faults/disks simulator/faults/small-clusters',
  'packages/simulator/src/cluster/sharded': 'simulator/cluster/shards',
  'packages/simulator/src/failover': 'simulator/failover/failover simulator/failover/mishaps',
  'packages/simulator/src/healing': 'simulator/healing/healing',
  'packages/simulator/src/rollout': 'simulator/rollout/rollout',
  'packages/simulator/test/failover': 'simulator/failover/failover',

  'packages/store/src': 'simulator/cluster/first-seeds store/damaged-log store/damaged-state store/disk-full store/snapshots',
  'packages/store/src/api':
    'store/api/headers store/api/leases store/api/lock-and-election store/api/watch tests/conformance/raft',
  'packages/store/src/api/auth': 'store/auth/replication tests/peers/etcdctl-auth',
  'packages/store/src/api/keyspaces': 'store/shards/keyspaces tests/conformance/keyspace',
  'packages/store/src/auth': 'simulator/cluster/users-and-defragment store/auth/replication tests/peers/etcdctl-auth',
  'packages/store/src/cluster':
    'store/reconfiguration/disks-go-back store/reconfiguration/members store/reconfiguration/self-heal store/reconfiguration/under-faults',
  'packages/store/src/configuration': 'store/reconfiguration/members store/reconfiguration/random store/reconfiguration/rules',
  'packages/store/src/forks': 'simulator/forks',
  'packages/store/src/group/leases': 'store/leases/expiry store/leases/start',
  'packages/store/src/health': 'store/health/silent-leader host/vitals-stream',
  'packages/store/src/housekeeping': 'store/corruption-checks store/housekeeping',
  'packages/store/src/peers': 'store/busy-links store/healed-cut simulator/cluster/first-seeds',
  'packages/store/src/restore': 'store/restore/restored-cluster',
  'packages/store/src/shards':
    'simulator/cluster/shards store/shards/moves store/shards/placement store/shards/recovery store/shards/relay',
  'packages/store/src/unsafe-recovery': 'store/unsafe-recovery',

  'packages/wal/src': 'wal/crash wal/damage',

  'scripts/testing': 'tests/slow/gate tests/slow/run-tests',
  'tests/truth': 'tests/slow/truth-judge tests/slow/truth-virtual',
};

const pathOf = (name) =>
  /^(tests|bench)\//.test(name) ? `${name}.test.ts` : `packages/${name.replace('/', '/test/slow/')}.test.ts`;

/** The paths of the test files, by folder. */
export const PROOFS = new Map(Object.entries(TABLE).map(([folder, names]) => [folder, names.split(' ').map(pathOf)]));

/** Returns the nearest folder above a file that has a row, if any. */
export function provenFolderOf(path) {
  const folder = path.slice(0, Math.max(0, path.lastIndexOf('/')));
  if (folder === '') return undefined;
  return PROOFS.has(folder) ? folder : provenFolderOf(folder);
}

/** Returns the files that prove some changed files, in the order of these. */
export const proofsOf = (changed) => [...new Set(changed.flatMap((path) => PROOFS.get(provenFolderOf(path)) ?? []))];
