// What Helm makes of the chart's values. tests/long/containers.test.ts runs the result.
import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';

const CHART = fileURLToPath(new URL('../../containers/chart', import.meta.url));
const HELM = `${process.env.KUBERNETES_BIN ?? '/opt/reknit-kubernetes/bin'}/helm`;

function render(values: object) {
  const options = { input: JSON.stringify(values), encoding: 'utf8', stdio: 'pipe', env: { KUBECONFIG: '/dev/null' } } as const;
  const objects = parseAllDocuments(execFileSync(HELM, ['template', 'shop', CHART, '-f', '-'], options)).map((each) =>
    each.toJS(),
  );
  return { objects, ...objects.find(({ kind }) => kind === 'StatefulSet').spec };
}

test.each([
  [{ flags: ['--protocol=zab'] }, ['1h']],
  [{ flags: ['--auto-compaction-mode=periodic'] }, ['1h']],
  [{ flags: ['--auto-compaction-retention=5m'] }, ['5m']],
  [{ extraEnv: [{ name: 'ETCD_AUTO_COMPACTION_RETENTION', value: '5m' }] }, []],
  [{ flags: ['--auto-compaction-mode=revision'] }, []],
  [{ flags: ['--auto-compaction-mode', 'revision'] }, []],
  [{ extraEnv: [{ name: 'ETCD_AUTO_COMPACTION_MODE', value: 'revision' }] }, []],
  [{ extraEnvFrom: [{ configMapRef: { name: 'own' } }] }, []],
])('with %j, the flags set the retention %j', (values, expected) => {
  const { args } = render(values).template.spec.containers[0];
  expect(args.join(' ').match(/(?<=--auto-compaction-retention=)\S+/g) ?? []).toEqual(expected);
});

test('the default retention precedes extraEnvFrom, so that a later source overrides it', () => {
  const own = { configMapRef: { name: 'own' } };
  const { objects, template } = render({ extraEnvFrom: [own] });
  expect(template.spec.containers[0].envFrom).toEqual([{ configMapRef: { name: 'shop-defaults' } }, own]);
  expect(objects.find(({ metadata }) => metadata.name === 'shop-defaults').data).toEqual({
    ETCD_AUTO_COMPACTION_RETENTION: '1h',
  });
});

test.each(['::', '[::]'])('the listen address %s gives URLs with brackets', (listenAddress) => {
  const { args } = render({ listenAddress }).template.spec.containers[0];
  expect(args.join(' ').match(/(?<=--listen-\w+-urls=)\S+/g)).toEqual([
    'https://[::]:2379',
    'https://[::]:2380',
    'http://[::]:2381',
  ]);
});

test('there are three pods by default, and their claim template has the kind that Kubernetes gives it', () => {
  expect(render({})).toMatchObject({ replicas: 3, volumeClaimTemplates: [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim' }] });
});

test.each([
  ['member', 'follow'],
  ['./member', 'write'],
  ['restored', 'write'],
])('with the directory %s, the record on the volume has the mode %s', (directory, value) => {
  expect(render({ storage: { directory } }).template.spec.containers[0].env).toContainEqual({
    name: 'ETCD_DIRECTORY_RECORD',
    value,
  });
});

test.each([{ replicaCount: 5 }, { storage: { storageClass: 'fast' } }, { zones: 'false' }])('%j is refused', (values) => {
  expect(() => render(values)).toThrow(/schema/);
});

test('the name, labels, environment, affinity and account reach the pods, and leave the selector alone', () => {
  const [affinity, envFrom, variable] = [{ nodeAffinity: {} }, [{ secretRef: { name: 's3' } }], { name: 'TZ', value: 'UTC' }];
  const { objects, selector, template } = render({
    ...{ fullnameOverride: 'etcd', commonLabels: { team: 'a' }, podLabels: { tier: 'b', 'app.kubernetes.io/name': 'other' } },
    ...{ affinity, extraEnv: [variable], extraEnvFrom: envFrom, serviceAccount: { create: true }, rolloutPolicy: true },
  });
  for (const { metadata } of objects)
    expect(metadata).toMatchObject({ name: expect.stringMatching(/^etcd/), labels: { team: 'a' } });
  expect(JSON.stringify(objects)).not.toContain('shop-');
  expect(selector).toEqual(render({}).selector);
  expect(template).toMatchObject({
    metadata: { labels: { ...selector.matchLabels, team: 'a', tier: 'b' } },
    spec: {
      affinity,
      serviceAccountName: 'etcd',
      containers: [{ envFrom: expect.arrayContaining(envFrom), env: expect.arrayContaining([variable]) }],
    },
  });
});

test('a backup folder must lie on a lasting volume', () => {
  for (const values of [{ backup: { to: '/backup/store' } }, { backup: '/tmp/b' }, { backup: '/backups', backupClaim: 'nfs' }])
    expect(() => render(values)).toThrow('is on no lasting volume');
  for (const values of [{ backup: { to: '/backup/store' }, backupClaim: 'nfs' }, { backup: 's3://bucket/store' }])
    expect(render(values).template.spec.containers[0].args.join()).toContain('/store');
});
