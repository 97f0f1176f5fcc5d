// A real kube-apiserver that keeps its objects in Reknit, with the real scheduler and controllers, and one node in each of three zones.
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { GATEWAY, logged, run, start, until } from './sandbox.mjs';

const SERVER = 'https://127.0.0.1:6443';
const TOKEN = randomUUID();
const CONTROLLER_TOKEN = randomUUID();
const CERTIFICATES = resolve('api/member');
const CONTROLLERS = 'statefulset,disruption,endpointslice,persistentvolume-binder,pvc-protection,serviceaccount,garbagecollector';
export const CORE = '/api/v1/namespaces/default';

/** Resolves to the object, or to a Status with its `code`. */
export async function api(path, method = 'GET', body = undefined) {
  const sent = body === undefined ? '' : JSON.stringify(body);
  const type = method === 'PATCH' ? 'application/strategic-merge-patch+json' : 'application/json';
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': type, 'content-length': sent.length };
  const options = { method, headers, ca: readFileSync(`${CERTIFICATES}/ca.pem`) };
  return JSON.parse(
    await text(
      await new Promise((answered, failed) =>
        request(SERVER + path, options, answered)
          .on('error', failed)
          .end(sent),
      ),
    ),
  );
}

export async function create(path, object) {
  const answer = await api(path, 'POST', object);
  if (answer.status === 'Failure') throw new Error(answer.message);
}

export async function startControlPlane() {
  await run('reknit certs init api');
  writeFileSync(
    'tokens.csv',
    `${TOKEN},admin,admin,system:masters\n${CONTROLLER_TOKEN},system:kube-controller-manager,controllers,system:masters\n`,
  );
  const kubeconfig = {
    clusters: [{ name: 'test', cluster: { server: SERVER, 'certificate-authority': `${CERTIFICATES}/ca.pem` } }],
    users: [{ name: 'test', user: { token: TOKEN } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test', namespace: 'default' } }],
    'current-context': 'test',
  };
  writeFileSync('kubeconfig', JSON.stringify(kubeconfig), { mode: 0o600 });
  writeFileSync('controllers', JSON.stringify(kubeconfig).replace(TOKEN, CONTROLLER_TOKEN), { mode: 0o600 });
  const serve = (program, ...words) => logged(program, start(program, words));
  serve('reknit', 'node', '--data-dir=api/store');
  serve(
    'kube-apiserver',
    ...['--etcd-servers=http://127.0.0.1:2379', '--bind-address=127.0.0.1', `--advertise-address=${GATEWAY}`],
    ...['--token-auth-file=tokens.csv', '--service-cluster-ip-range=10.43.0.0/24', `--service-account-issuer=${SERVER}`],
    ...['tls-private-key', 'service-account-signing-key'].map((flag) => `--${flag}-file=${CERTIFICATES}/key.pem`),
    ...['tls-cert', 'service-account-key'].map((flag) => `--${flag}-file=${CERTIFICATES}/cert.pem`),
    ...['--feature-gates=PodTopologyLabelsAdmission=true', '--disable-admission-plugins=TaintNodesByCondition'],
  );
  await until('the API server answers', async () => (await api(CORE).catch(() => ({}))).kind === 'Namespace');
  const common = ['--kubeconfig=controllers', '--leader-elect=false', '--secure-port=0'];
  serve('kube-controller-manager', ...common, `--controllers=${CONTROLLERS}`, '--flex-volume-plugin-dir=api/plugins');
  serve('kube-scheduler', ...common);
  await run('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted');
  for (const name of ['a', 'b', 'c']) {
    const labels = { 'kubernetes.io/hostname': name, 'topology.kubernetes.io/zone': `zone-${name}` };
    await create('/api/v1/nodes', { metadata: { name, labels }, status: { capacity: { cpu: '8', memory: '32Gi', pods: '20' } } });
  }
  await create('/apis/storage.k8s.io/v1/storageclasses', {
    metadata: { name: 'folders', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'reknit.test/folders',
    allowVolumeExpansion: true,
    volumeBindingMode: 'WaitForFirstConsumer',
  });
}
