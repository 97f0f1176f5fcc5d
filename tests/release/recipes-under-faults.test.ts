// Three applications use all recipes while they and the members are killed, paused and cut off. No name may have too many holders,
// neither by their signals nor by their fenced writes, and every recipe must go on after each fault.
import { fork } from 'node:child_process';
import { connect, createServer, type Socket } from 'node:net';
import { utf8Decode } from '@reknit/base';
import type { Members } from '@reknit/drill/kit';
import { expect, test, vi } from 'vitest';
import { clientAt } from '../support/clients.js';
import { listenOnLoopback } from '../support/listen.js';
import { ETCD, planMembers } from '../support/members.js';
import { atEnd } from '../support/scratch.js';

const PERMITS = { withLock: 1, tryLock: 1, semaphore: 2, lead: 1 };
const eventually = <T>(check: () => T | Promise<T>): Promise<T> => vi.waitFor(check, { timeout: 90_000, interval: 50 });

/** A moment at which a token held its name: a time, or a revision. */
interface Held {
  readonly recipe: string;
  readonly token: number;
  readonly at: number;
}

function mostHolders(all: readonly Held[], recipe: string): number {
  const spans = new Map<number, { from: number; to: number }>();
  for (const { token, at } of all.filter((held) => held.recipe === recipe))
    spans.set(token, { from: spans.get(token)?.from ?? at, to: at });
  const list = [...spans.values()];
  return Math.max(...list.map(({ from: at }) => list.filter(({ from, to }) => from <= at && at <= to).length));
}

/** Returns endpoints whose bytes are held back during a cut, and arrive late after it. */
async function cuttableLinks(cluster: Members) {
  const sockets = new Set<Socket>();
  let isCut = false;
  const forward = (from: Socket, to: Socket): void => {
    sockets.add(from.setNoDelay());
    from.on('data', (bytes) => to.write(bytes)).on('error', () => undefined);
    from.on('close', () => sockets.delete(from) && to.destroy());
    if (isCut) from.pause();
  };
  const ports = cluster.members.map(({ clientPort }) =>
    listenOnLoopback(
      createServer((near) => {
        const far = connect(clientPort, '127.0.0.1');
        forward(near, far);
        forward(far, near);
      }),
    ),
  );
  const set = (state: 'pause' | 'resume'): void => {
    isCut = state === 'pause';
    for (const socket of sockets) socket[state]();
  };
  return { endpoints: (await Promise.all(ports)).map((port) => `127.0.0.1:${port}`), set };
}

async function startWorker(cluster: Members, name: string) {
  const links = await cuttableLinks(cluster);
  const child = fork(new URL('recipe-worker.mjs', import.meta.url), [name, links.endpoints.join()], { execArgv: [] });
  atEnd(() => void child.kill('SIGKILL'));
  const worker = { name, child, links, held: [] as Held[], sees: [] as string[] };
  child.on('message', (message: Held | { sees: string[] }) => {
    if ('sees' in message) worker.sees = message.sees;
    else worker.held.push(message);
  });
  return worker;
}

type Worker = Awaited<ReturnType<typeof startWorker>>;

/** Each of them gets every lock again, one leads, and their views show exactly them. */
async function expectWorking(workers: readonly Worker[]): Promise<void> {
  const since = Number(process.hrtime.bigint());
  const holders = (recipe: string): number =>
    workers.filter(({ held }) => held.some((each) => each.recipe === recipe && each.at > since)).length;
  await eventually(() => {
    for (const recipe of ['withLock', 'tryLock', 'semaphore']) expect(holders(recipe), recipe).toBe(workers.length);
    expect(holders('lead')).toBeGreaterThan(0);
    for (const { sees } of workers) expect(sees).toEqual(workers.map(({ name }) => name));
  });
}

test.each([
  ['Reknit', {}],
  ['etcd', ETCD],
])('on %s, the recipes stay exclusive and go on under kills, pauses and cuts', async (_name, options) => {
  const cluster = await (await planMembers(3, options)).start();
  const client = clientAt(cluster.endpoints, { timeoutMs: 10_000 });
  const workers = await Promise.all(['a', 'b', 'c'].map((name) => startWorker(cluster, name)));
  const leadingMember = () =>
    eventually(async () => {
      const statuses = await Promise.all(cluster.endpoints.map((endpoint) => client.maintenance.status(endpoint)));
      const at = statuses.findIndex(({ header, leader }) => header?.memberId === leader);
      return cluster.members[at] ?? Promise.reject(new Error('no member leads'));
    });
  const disturbLeader = async (fault: (worker: Worker) => void): Promise<Worker> => {
    await expectWorking(workers);
    const leader = await eventually(async () => utf8Decode((await client.election('lead').leader())!.value));
    const victim = workers.find(({ name }) => name === leader)!;
    fault(victim);
    await expectWorking(workers.filter((each) => each !== victim));
    return victim;
  };

  (await disturbLeader(({ child }) => child.kill('SIGSTOP'))).child.kill('SIGCONT');
  (await disturbLeader(({ links }) => links.set('pause'))).links.set('resume');
  const killed = await leadingMember();
  await killed.kill();
  await expectWorking(workers);
  await killed.start();
  const paused = await leadingMember();
  paused.signal('SIGSTOP');
  await expectWorking(workers);
  paused.signal('SIGCONT');
  await eventually(async () => expect(await client.list('lead/'), 'all campaign again').toHaveLength(workers.length));
  await disturbLeader(({ child }) => child.kill('SIGKILL'));

  const written: Held[] = [];
  const last = await eventually(() => client.put('turns/end', '0'));
  for await (const { revision, events } of client.prefixed('turns/').watch({ key: '', prefix: true, startRevision: 1 })) {
    if (revision === last) break;
    for (const { kv } of events) written.push({ recipe: utf8Decode(kv.key), token: Number(utf8Decode(kv.value)), at: revision });
  }
  for (const evidence of [written, workers.flatMap(({ held }) => held)])
    expect(Object.fromEntries(Object.keys(PERMITS).map((recipe) => [recipe, mostHolders(evidence, recipe)]))).toEqual(PERMITS);
});
