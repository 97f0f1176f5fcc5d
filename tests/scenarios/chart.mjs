// The procedures of docs/containers.md, and faults, on the installed chart under load. tests/long/containers.test.ts starts it.
// Its arguments may choose some of the steps.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createClient } from '@reknit/client';
import { CheckedWriter } from '@reknit/drill/kit';
import { api, CORE, create, startControlPlane } from '../support/containers/control-plane.mjs';
import { runManual } from '../support/containers/manual.mjs';
import { Nodes } from '../support/containers/nodes.mjs';
import { CONTAINERS, openNetwork, outputOf, run, start, until } from '../support/containers/sandbox.mjs';

const PEERS = 'store-peers.default.svc.cluster.local';
const SERVICE = 'store.default.svc.cluster.local';
const SHARDS = 4;
const TLS = { ca: 'certs/clients/client/ca.pem', cert: 'certs/clients/client/cert.pem', key: 'certs/clients/client/key.pem' };

const nodes = new Nodes();
let replicas = 3;
const pod = (at) => nodes.pods.get(`store-${at}`);
const pods = () => Array.from({ length: replicas }, (_, at) => pod(at));
const connect = (keyspace, host = SERVICE) => createClient({ endpoints: `https://${host}:2379`, tls: TLS, keyspace });
const reknit = (line, at = pod(0)) => outputOf(at.sandbox.exec(['reknit', ...line.split(' ')]));
const upgrade = (values) => run(`helm upgrade store ${CONTAINERS}/chart --reuse-values --set ${values}`);
const untilReady = (...old) => until('all pods are ready', () => pods().every((each) => each?.isReady && !old.includes(each)));
const setAside = ({ folders }) => readdirSync(`${folders.data}/member`).filter((name) => name.startsWith('set-aside-'));
const renew = ({ metadata }) => runManual('pod/store-1 --force', { 'store-1': metadata.name });
const metricsOf = async ({ sandbox, metadata }) =>
  (await fetch(`http://${sandbox.address}:${metadata.annotations['prometheus.io/port']}/metrics`)).text();
const untilTolerance = (count) =>
  until(`the tolerance is ${count}`, async () => (await metricsOf(pod(0))).includes(`\nreknit_failure_tolerance ${count}\n`));
const untilPods = (count) => until('the pods are gone', async () => (await api(`${CORE}/pods`)).items.length === count);
const evict = async ({ metadata: { name } }) =>
  (await api(`${CORE}/pods/${name}/eviction`, 'POST', { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } })).code;

const writer = new CheckedWriter({
  targets: ['default', 'orders'],
  pauseMs: 100,
  connect(keyspace) {
    const client = connect(keyspace);
    return { write: (id) => client.put(`load/${id}`, `${id}`, { timeoutMs: 3000 }), close: () => client.close() };
  },
});

async function install() {
  await run(`kubectl create secret generic backup --from-literal=key=${randomBytes(32).toString('hex')}`);
  const spec = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } };
  await create(`${CORE}/persistentvolumeclaims`, {
    metadata: { name: 'backup', annotations: { 'volume.kubernetes.io/selected-node': 'a' } },
    spec,
  });
  nodes.down.add('c');
  const backup = 'backup.to=/backup/store,backup.keyFile=/etc/reknit/backup/key,backupClaim=backup,backupSecret=backup';
  const extras = 'serviceAccount.create=true,commonLabels.team=shop,extraEnv[0].name=TZ,extraEnv[0].value=UTC';
  await runManual('certs init', { '--set ': `--set ${backup},${extras},podSecurityContext.runAsUser=54321,` });
  await until(
    'two founders wait for the third',
    () => pods().filter((each) => each?.complaint.includes('all its members')).length === 2,
  );
  nodes.down.clear();
  await untilReady();
  assert.deepEqual(
    pods()
      .map(({ env }) => env.ETCD_FAILURE_DOMAIN)
      .sort(),
    ['zone-a', 'zone-b', 'zone-c'],
  );
  await untilTolerance(1);
  await reknit(`keyspace create orders --shards ${SHARDS}`);
}

async function grow() {
  const before = pods();
  replicas = 5;
  await runManual('--set replicas=5');
  await untilReady();
  assert(
    before.every((each, at) => each === pod(at)),
    'scaling has restarted a pod',
  );
}

const STEPS = {
  async upgrade() {
    const before = pods();
    await upgrade('image=reknit-member:next');
    await run('kubectl rollout status statefulset/store --timeout=5m');
    await untilReady(...before);
  },
  async 'grow-volumes'() {
    const before = pods();
    await runManual('--cascade=orphan');
    await run('kubectl rollout status statefulset/store --timeout=5m');
    assert.equal((await api(`${CORE}/persistentvolumeclaims/data-store-0`)).spec.resources.requests.storage, '20Gi');
    assert(
      before.every(({ isEnding }) => !isEnding),
      'growing the volumes has restarted a pod',
    );
  },
  async 'upgrade-while-down'() {
    const before = pods();
    await before[0].losePower();
    await assert.rejects(upgrade('image=reknit-member:third'), /while store-0 is not ready/);
    await upgrade('rolloutPolicy=true');
    const asController = 'kubectl delete pod store-2 --dry-run=server --as=system:kube-controller-manager';
    await until('the policy is in force', async () => (await run(asController).catch(String)).includes('the rollout waits'));
    await upgrade('image=reknit-member:third,updateStrategy=OnDelete');
    await assert.rejects(upgrade('updateStrategy=RollingUpdate'), /while store-0 is not ready/);
    await run('helm rollback store');
    await run('kubectl rollout restart statefulset/store');
    await until('the controller is refused', async () => (await run('kubectl get events')).includes('the rollout waits'));
    await expectWrites();
    assert(!before[1].isEnding && !before[2].isEnding, 'the rollout has stopped a second pod');
    await run('kubectl delete pod store-0 --force');
    await untilReady(...before);
  },
  async 'renew-volumes'() {
    for (const [at, old] of pods().entries()) {
      await run(`kubectl delete pvc data-store-${at} --wait=false`);
      await until('the budget allows the eviction', async () => (await evict(old)) === 201);
      await untilReady(old);
      assert.notEqual(pod(at).folders.data, old.folders.data);
    }
  },
  async 'damage-log'() {
    const old = pod(1);
    const log = `${old.folders.data}/member/wal`;
    old.onStopped = () => {
      for (const file of readdirSync(log)) writeFileSync(`${log}/${file}`, randomBytes(64 * 1024), { flag: 'r+' });
    };
    await run('kubectl delete pod store-1 --wait=false');
    await untilReady(old);
    assert.equal(setAside(pod(1)).length, 1);
  },
  grow,
  async 'roll-back'() {
    const dropped = pods().slice(3);
    await untilTolerance(2);
    await assert.rejects(upgrade('replicas=3'), /while store-3 may still be a member/);
    await assert.rejects(run(`helm upgrade store ${CONTAINERS}/chart --set image=reknit-member:next`), /from 5 pods to 3/);
    await run('helm rollback store');
    await untilPods(3);
    await untilTolerance(0);
    await upgrade('replicas=5');
    await untilReady(...dropped);
  },
  async 'lose-zone'() {
    const { nodeName } = pods().at(-1).spec;
    const lost = pods().filter(({ spec }) => spec.nodeName === nodeName);
    assert.equal(lost.length, Math.ceil(replicas / 3));
    nodes.down.add(nodeName);
    await Promise.all(lost.map((each) => each.losePower()));
    await expectWrites();
    assert.equal(await evict(pods().find(({ isReady }) => isReady)), 429);
    for (const each of lost) await renew(each);
    nodes.down.clear();
    await untilReady(...lost);
  },
  async shrink() {
    await runManual('member drain');
    replicas = 3;
    await untilPods(3);
    await untilTolerance(1);
  },
  async 'grow-again'() {
    await grow();
    assert.deepEqual(
      [3, 4].map((at) => setAside(pod(at)).length),
      [1, 1],
    );
  },
  'shrink-again': () => STEPS.shrink(),
};

/** The emptied members must wait, and found nothing. */
async function loseVolumes(lost, why) {
  await Promise.all(lost.map((each) => each.losePower()));
  for (const each of lost) await renew(each);
  await until('the empty members wait', () => lost.every((old, at) => pod(at) !== old && pod(at).complaint.includes(why)));
  assert(await pod(0).passes(pod(0).container.livenessProbe));
}

const DISASTERS = {
  async survivor() {
    const { name } = pods().at(-1).metadata;
    const recover = () => runManual('member recover store-2', { 'store-2': name });
    await loseVolumes(pods().slice(0, -1), 'not admitted');
    await recover();
    await untilReady();
    await assert.rejects(recover(), /has a leader/);
    await expectStored(backedUp);
  },
  async restore() {
    await loseVolumes(pods(), 'holds a backup');
    const before = pods();
    await runManual('restore --from', {
      'store-0 store-1 store-2': before.map(({ metadata }) => metadata.name).join(' '),
      '--from': '--key-file /etc/reknit/backup/key --from',
    });
    await untilReady(...before);
    await expectStored(backedUp);
    // This is the directory of an upgrade without --reuse-values, and of a new install.
    const restored = pods();
    await upgrade('storage.directory=member');
    await run('kubectl rollout status statefulset/store --timeout=5m');
    await untilReady(...restored);
    await expectStored(backedUp);
  },
  async 'etcd-snapshot'() {
    const url = 'http://127.0.0.1:12379';
    start('etcd', [`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, '--listen-peer-urls=http://127.0.0.1:12380']);
    await run('helm uninstall store');
    await untilPods(0);
    await run('kubectl delete pvc -l app.kubernetes.io/instance=store');
    await run(`etcdctl --endpoints=${url} --command-timeout=1m put origin etcd`);
    await run(`etcdctl --endpoints=${url} snapshot save snapshot.db`);
    replicas = 3;
    await runManual('snapshot.db');
    await untilReady();
    const client = connect('default', `store-0.${PEERS}`);
    assert.equal(await client.get('origin', { timeoutMs: 60_000 }), 'etcd');
  },
};

async function expectWrites() {
  const moment = performance.now();
  await until('both keyspaces take writes', () =>
    ['default', 'orders'].every((each) => writer.writesAfter(moment, [each]).length >= 20),
  );
}

async function expectStored(writes) {
  for (const { metadata } of pods()) {
    const stored = new Set();
    for (const keyspace of ['default', ...Array.from({ length: SHARDS }, (_, at) => `orders/${at}`)]) {
      const client = connect(keyspace, `${metadata.name}.${PEERS}`);
      const { kvs } = await client.kv.range({ key: Buffer.from('load/'), rangeEnd: Buffer.from('load0') }, { timeoutMs: 60_000 });
      for (const { value } of kvs) stored.add(`${keyspace.split('/')[0]} ${Buffer.from(value)}`);
      client.close();
    }
    assert.deepEqual(
      writes.filter(({ target, id }) => !stored.has(`${target} ${id}`)),
      [],
      `${metadata.name} lacks writes`,
    );
  }
}

const branchOf = ({ folders }) => JSON.parse(readFileSync(`${folders.data}/member/genesis.json`, 'utf8')).branch;
const passed = (step) => console.log(`${step}: passed at ${Math.round(process.uptime())} s, with ${writer.writes.length} writes`);

openNetwork();
await startControlPlane();
void nodes.run();
await install();
const branch = branchOf(pod(0));
writer.start();
await expectWrites();
passed('install');
let backedUp = [];
const isChosen = (step) => process.argv.length === 2 || process.argv.includes(step);
for (const step of Object.keys(STEPS).filter(isChosen)) {
  backedUp = [...writer.writes];
  await STEPS[step]();
  await expectWrites();
  await expectStored([...writer.writes]);
  assert.deepEqual(pods().map(branchOf), Array(replicas).fill(branch));
  passed(step);
}
await writer.stop();
for (const step of Object.keys(DISASTERS).filter(isChosen)) {
  await DISASTERS[step]();
  passed(step);
}
process.exit(0);
