// Shows what a put allocates in the store, by function. The members run in this process, without gRPC.
import { mkdtempDisposableSync } from 'node:fs';
import { Session } from 'node:inspector/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '@reknit/drill/kit';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import { memoryPagesHome } from '@reknit/mvcc';
import { createNodeRuntime } from '@reknit/runtime/node';
import { MEMBER_DEFAULTS, StoreMember, servicesOf } from '@reknit/store';
import { whole } from '../runner/options.mjs';

export const options = {
  members: whole('the number of members', { fallback: 1 }),
  inFlight: whole('the puts in flight', { fallback: 256 }),
  seconds: whole('how long it puts', { fallback: 3 }),
};

function failIf(error) {
  if (error !== undefined) throw error;
}

async function startMembers(count, root) {
  const addresses = (await freePorts(count)).map((port) => `127.0.0.1:${port}`);
  const initialCluster = addresses.map((address, at) => ({ name: `n${at}`, peerUrls: [`http://${address}`] }));
  const members = initialCluster.map(({ name }, at) => {
    const settings = {
      ...MEMBER_DEFAULTS,
      name,
      dataDirectory: join(root, name),
      initialCluster,
      secret: new Uint8Array(32),
      listenPeers: [addresses[at]],
      advertiseClientUrls: [],
      pagesHome: () => memoryPagesHome(),
    };
    return new StoreMember(createNodeRuntime({ log: { log: () => {} } }), settings, { ready: () => {}, failed: failIf });
  });
  for (const member of members) member.start(failIf);
  while (!members.every(({ isReady }) => isReady)) await sleep(20);
  return members;
}

/** Returns the number of puts. */
async function putAtLeader(members, { inFlight, seconds }) {
  const leader = members.find((member) => member.group('default').status.role === 'leader') ?? members[0];
  const put = servicesOf(leader).get('/etcdserverpb.KV/Put').handle;
  const context = { metadata: () => undefined, authority: '', timeout: undefined, peer: '', open: true, onCancel: () => {} };
  const end = performance.now() + 1000 * seconds;
  let puts = 0;
  const write = async () => {
    while (performance.now() < end) {
      const key = new TextEncoder().encode(`key-${(puts++ * 7919) % 10_000}`);
      const request = encodePutRequest(createPutRequest({ key, value: new Uint8Array(256) }));
      await new Promise((ok, fail) => put(request, context, { ok, fail }));
    }
  };
  await Promise.all(Array.from({ length: inFlight }, write));
  return puts;
}

export async function run(values) {
  using root = mkdtempDisposableSync(join(tmpdir(), 'reknit-puts-'));
  const members = await startMembers(values.members, root.path);
  const stopSampling = await startSampling();
  const puts = await putAtLeader(members, values);
  report(await stopSampling(), puts);
  for (const member of members) member.close();
}

async function startSampling() {
  const session = new Session();
  session.connect();
  await session.post('HeapProfiler.startSampling', {
    samplingInterval: 4096,
    includeObjectsCollectedByMajorGC: true,
    includeObjectsCollectedByMinorGC: true,
  });
  return async () => (await session.post('HeapProfiler.stopSampling')).profile.head;
}

/** Prints which functions have allocated the bytes, collected ones included. The share of this file is left out. */
function report(head, puts) {
  const bytes = new Map();
  const walk = ({ callFrame: { functionName, url, lineNumber }, selfSize, children }, caller) => {
    const name = url === '' ? caller : `${functionName || 'anonymous'} ${url.split('/').slice(-3).join('/')}:${lineNumber + 1}`;
    bytes.set(name, (bytes.get(name) ?? 0) + selfSize);
    for (const child of children) walk(child, name);
  };
  walk(head, 'the platform');
  const own = [...bytes].filter(([name]) => !/benchmarks\/allocations\.mjs|perf_hooks|internal\/perf/.test(name));
  const perPut = (sum) => Math.round(sum / puts);
  console.log(`${perPut(own.reduce((sum, [, size]) => sum + size, 0))} bytes of objects a put, over all members; most of them:`);
  for (const [name, size] of own.sort((left, right) => right[1] - left[1]).slice(0, 25))
    console.log(`${String(perPut(size)).padStart(6)}  ${name}`);
}
