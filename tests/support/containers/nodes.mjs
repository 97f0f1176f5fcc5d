// Stands in for the kubelets, the volume provisioner and the cluster's DNS. It runs the pods that the scheduler has placed with their own
// command, environment, user, volumes and probes. Where a kubelet would restart a container, this fails the test. It limits no memory.
import assert from 'node:assert/strict';
import { chmodSync, chownSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { api, CORE, create } from './control-plane.mjs';
import { IMAGE, logged, publishLate, Sandbox, until } from './sandbox.mjs';

export class Nodes {
  /** By name. */
  pods = new Map();
  /** The nodes that start no pod. */
  down = new Set();
  #seen = new Set();

  async run() {
    for (; ; await sleep(500)) {
      await Promise.all([provision(), publishNames()]);
      for (const object of (await api(`${CORE}/pods`)).items) {
        const { metadata, spec } = object;
        if (spec.nodeName === undefined || this.down.has(spec.nodeName)) continue;
        if (!this.#seen.has(metadata.uid)) this.pods.set(metadata.name, await new Pod(object).start());
        this.#seen.add(metadata.uid);
        if (metadata.deletionTimestamp !== undefined) void this.pods.get(metadata.name).terminate();
      }
    }
  }
}

async function provision() {
  for (const { metadata, spec } of (await api(`${CORE}/persistentvolumeclaims`)).items) {
    const { name, namespace, uid, annotations } = metadata;
    const [node, path] = [annotations?.['volume.kubernetes.io/selected-node'], resolve(`volumes/${uid}`)];
    if (node === undefined || existsSync(path)) continue;
    mkdirSync(`${path}/lost+found`, { recursive: true });
    const { accessModes, storageClassName, resources } = spec;
    const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [node] }];
    const nodeAffinity = accessModes.includes('ReadWriteMany')
      ? undefined
      : { required: { nodeSelectorTerms: [{ matchExpressions }] } };
    await create('/api/v1/persistentvolumes', {
      metadata: { name: uid },
      spec: {
        accessModes,
        storageClassName,
        nodeAffinity,
        capacity: resources.requests,
        hostPath: { path },
        claimRef: { name, namespace, uid },
      },
    });
  }
}

/** There is no kube-proxy, so the name of any Service has the addresses of its ready endpoints. */
async function publishNames() {
  const names = new Map();
  for (const { metadata, endpoints } of (await api('/apis/discovery.k8s.io/v1/namespaces/default/endpointslices')).items) {
    const service = `${metadata.labels['kubernetes.io/service-name']}.default.svc.cluster.local`;
    const ready = (endpoints ?? []).filter(({ conditions }) => conditions.ready);
    names.set(service, [...(names.get(service) ?? []), ...ready.flatMap(({ addresses }) => addresses)]);
    for (const { hostname, addresses } of ready) if (hostname !== undefined) names.set(`${hostname}.${service}`, addresses);
  }
  publishLate(names);
}

class Pod {
  sandbox = new Sandbox();
  env = {};
  /** The folder of each claim, by the name of its volume. */
  folders = {};
  isReady = false;
  isEnding = false;
  /** The body of the last probe that has failed. */
  complaint = '';
  /** It is called after the container has exited, before the pod is deleted. */
  onStopped = () => undefined;
  #process;

  constructor({ metadata, spec }) {
    Object.assign(this, { metadata, spec, container: spec.containers[0] });
  }

  async start() {
    const { metadata, spec, container, env } = this;
    const expand = (text) => text.replace(/\$\((\w+)\)/g, (all, name) => env[name] ?? all);
    for (const { name, value, valueFrom } of container.env)
      env[name] = valueFrom ? await this.#valueOf(valueFrom) : expand(value);
    const { runAsUser, runAsGroup = 0, fsGroup } = spec.securityContext;
    await this.sandbox.open({
      hostName: `${spec.hostname}.${spec.subdomain}.default.svc.cluster.local`,
      mounts: await Promise.all(
        container.volumeMounts.map(async ({ name, mountPath, readOnly }) => ({
          from: await this.#folderOf(name),
          to: mountPath,
          readOnly,
        })),
      ),
      readOnly: container.securityContext.readOnlyRootFilesystem,
      user: `${runAsUser}:${runAsGroup}`,
      group: fsGroup,
      env,
    });
    writeFileSync(`enter-${metadata.name}`, this.sandbox.script);
    this.#process = logged(
      metadata.name,
      this.sandbox.exec([...(container.command ?? IMAGE.entrypoint), ...container.args].map(expand)),
    );
    void this.#process.ended().then(({ errors }) => assert(this.isEnding, `${metadata.name} has exited: ${errors.slice(-2000)}`));
    await this.#report(false);
    void this.#runProbes();
    return this;
  }

  async terminate() {
    if (this.isEnding) return;
    this.isEnding = true;
    await this.#report(false);
    // A pod may be deleted as soon as it is made. A signal ends a program that is still loading, which tells nothing about its stop.
    await until(`${this.metadata.name} answers`, () => this.passes(this.container.livenessProbe));
    const { pid } = this.#process.child;
    process.kill(Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'), 10), 'SIGTERM');
    const ended = await Promise.race([this.#process.ended(), sleep(this.spec.terminationGracePeriodSeconds * 1000)]);
    assert.equal(ended?.code, 0, `${this.metadata.name} did not stop in order`);
    await this.sandbox.close();
    rmSync(`enter-${this.metadata.name}`);
    this.onStopped();
    await api(`${CORE}/pods/${this.metadata.name}`, 'DELETE', { gracePeriodSeconds: 0 });
  }

  async losePower() {
    this.isEnding = true;
    await this.sandbox.close();
    await this.#report(false);
  }

  async #valueOf({ fieldRef, configMapKeyRef }) {
    if (configMapKeyRef) return (await api(`${CORE}/configmaps/${configMapKeyRef.name}`)).data[configMapKeyRef.key];
    const [, field, key] = /^metadata\.(\w+)(?:\['(.*)'\])?$/.exec(fieldRef.fieldPath);
    return key === undefined ? this.metadata[field] : (this.metadata[field][key] ?? '');
  }

  async #folderOf(name) {
    const { secret, persistentVolumeClaim, emptyDir } = this.spec.volumes.find((volume) => volume.name === name);
    if (emptyDir) return undefined;
    if (secret) {
      const folder = resolve(`secrets/${this.metadata.uid}/${name}`);
      mkdirSync(folder, { recursive: true });
      for (const [key, value] of Object.entries((await api(`${CORE}/secrets/${secret.secretName}`)).data))
        writeFileSync(`${folder}/${key}`, Buffer.from(value, 'base64'), { mode: secret.defaultMode });
      return folder;
    }
    const folder = resolve(
      `volumes/${(await api(`${CORE}/persistentvolumeclaims/${persistentVolumeClaim.claimName}`)).spec.volumeName}`,
    );
    chownSync(folder, 0, this.spec.securityContext.fsGroup);
    chmodSync(folder, 0o2775);
    this.folders[name] = folder;
    return folder;
  }

  async #runProbes() {
    const { startupProbe, livenessProbe, readinessProbe } = this.container;
    const killed = `a probe would kill ${this.metadata.name}`;
    for await (const passes of this.#verdicts(startupProbe)) {
      assert(passes, killed);
      break;
    }
    void (async () => {
      // The test is shorter than a member may wait, so it allows no more than a brief gap.
      for await (const passes of this.#verdicts({ ...livenessProbe, failureThreshold: 2 })) assert(passes, killed);
    })();
    for await (const passes of this.#verdicts(readinessProbe)) if (passes !== this.isReady) await this.#report(passes);
  }

  /** Yields true for each success, and false for each failure from the threshold on. */
  async *#verdicts(probe) {
    for (let failures = 0; !this.isEnding; await sleep(probe.periodSeconds * 1000)) {
      failures = (await this.passes(probe)) ? 0 : failures + 1;
      if (!this.isEnding && (failures === 0 || failures >= probe.failureThreshold)) yield failures === 0;
    }
  }

  async passes({ httpGet: { port, path }, timeoutSeconds }) {
    const { containerPort } = this.container.ports.find(({ name }) => name === port);
    try {
      const options = { signal: AbortSignal.timeout(timeoutSeconds * 1000), headers: { connection: 'close' } };
      const response = await fetch(`http://${this.sandbox.address}:${containerPort}${path}`, options);
      const body = await response.text();
      if (!response.ok) this.complaint = body;
      return response.ok;
    } catch {
      return false;
    }
  }

  async #report(isReady) {
    this.isReady = isReady;
    const conditions = [{ type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: new Date().toISOString() }];
    const status = { phase: 'Running', podIP: this.sandbox.address, podIPs: [{ ip: this.sandbox.address }], conditions };
    await api(`${CORE}/pods/${this.metadata.name}/status`, 'PATCH', { status });
  }
}
