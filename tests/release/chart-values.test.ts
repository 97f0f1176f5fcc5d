// What Helm makes of the chart's values. alone/containers.test.ts runs the result.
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
])('with %j, the flags set the retention %j', (values, expected) => {
  const { args } = render(values).template.spec.containers[0];
  expect(args.join(' ').match(/(?<=--auto-compaction-retention=)\S+/g) ?? []).toEqual(expected);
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
    spec: { affinity, serviceAccountName: 'etcd', containers: [{ envFrom, env: expect.arrayContaining([variable]) }] },
  });
});

test('a backup folder must lie on a lasting volume', () => {
  for (const values of [{ backup: { to: '/backup/store' } }, { backup: '/tmp/b' }, { backup: '/backups', backupClaim: 'nfs' }])
    expect(() => render(values)).toThrow('is on no lasting volume');
  for (const values of [{ backup: { to: '/backup/store' }, backupClaim: 'nfs' }, { backup: 's3://bucket/store' }])
    expect(render(values).template.spec.containers[0].args.join()).toContain('/store');
});
