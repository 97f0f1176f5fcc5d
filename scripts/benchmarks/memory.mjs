// Measures the memory of three members under a container's limit.
import { readdirSync, readFileSync, rmdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createClient } from '@reknit/client';
import { Members, reknitNode } from '@reknit/drill/kit';
import { whole } from '../runner/options.mjs';

export const options = { limit: whole('the limit of each member in MiB', { fallback: 512 }) };

export const usage = {
  notes: `The figure is the peak of anonymous memory. Mapped files are left out, because the kernel can evict them.
Each member runs in a cgroup below that of this process, so the kernel kills one that takes more than the limit.
That needs root with cgroup v1, or a cgroup v2 that delegates the memory controller.`,
};

const MAIN = fileURLToPath(new URL('../../packages/cli/dist/main.js', import.meta.url));

/** Returns the words that start a program in a new cgroup, and a function that removes those cgroups. */
function planCgroups(limit) {
  const membership = readFileSync('/proc/self/cgroup', 'utf8');
  const v1 = /^\d+:memory:(.*)$/m.exec(membership)?.[1];
  const parent = v1 === undefined ? `/sys/fs/cgroup${/^0::(.*)$/m.exec(membership)[1]}` : `/sys/fs/cgroup/memory${v1}`;
  const prefix = `reknit-bench-${process.pid}-`;
  const script = `mkdir "$0$$"
echo ${limit}M >"$0$$/${v1 === undefined ? 'memory.max' : 'memory.limit_in_bytes'}"
echo $$ >"$0$$/cgroup.procs"
exec "$@"`;
  const remove = () => {
    for (const name of readdirSync(parent)) if (name.startsWith(prefix)) rmdirSync(`${parent}/${name}`);
  };
  return { wrapper: ['sh', '-ec', script, `${parent}/${prefix}`], remove };
}

const mebibytesOf = ({ child }) =>
  Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? 0) / 1024;

/** Makes `count` calls, `width` at a time, and prints the peak of the largest member. Returns the number of failed calls. */
async function measureCalls(cluster, title, { count = 1, width = 1 }, call) {
  let [peak, next, failed] = [0, 0, 0];
  const sample = () => {
    peak = Math.max(peak, ...cluster.members.filter(({ isRunning }) => isRunning).map(mebibytesOf));
  };
  const running = cluster.members.filter(({ isRunning }) => isRunning);
  const timer = setInterval(sample, 20);
  const work = async () => {
    while (next < count) await call(next++).catch(() => failed++);
  };
  await Promise.all(Array.from({ length: width }, work));
  clearInterval(timer);
  sample();
  console.log(`${Math.round(peak)} MiB\t${failed} of ${count} calls failed\t${title}`);
  const ended = running.find(({ isRunning }) => !isRunning);
  if (ended !== undefined) throw new Error(`${ended.name} was killed, or has exited: ${ended.lastLines}`);
  return failed;
}

const [small, large] = [new Uint8Array(1024), new Uint8Array(2 ** 20)];
const hundredKeys = (at) => ({
  success: Array.from({ length: 100 }, (_, key) => ({ put: { key: `${at % 20}/${at}/${key}`, value: small } })),
});

export async function run({ limit }) {
  const { wrapper, remove } = planCgroups(limit);
  const cluster = await Members.plan(3, { command: [...wrapper, ...reknitNode(MAIN)], flags: { 'election-timeout': 5000 } });
  const client = createClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  const failures = [];
  const measure = async (...step) => failures.push(await measureCalls(cluster, ...step));
  try {
    await cluster.start();
    await measure('idle, with 16 shards', {}, () => client.keyspaces.create('orders'));
    await measure('100,000 keys of 1 KiB', { count: 1000, width: 16 }, (at) => client.kv.txn(hundredKeys(at)));
    await measure('256 writers on the shards', { count: 6000, width: 256 }, (at) =>
      client.keyspace('orders').put(`${at}`, 'x'.repeat(4096)),
    );
    await measure('16 readers of 5 MiB', { count: 32, width: 16 }, (at) => client.kv.range({ key: `${at % 20}/`, prefix: true }));
    const member = cluster.members[2];
    await member.kill('SIGTERM');
    await measure('16 writers of 1 MiB, with one member down', { count: 200, width: 16 }, (at) =>
      client.kv.put({ key: `large/${at}`, value: large }),
    );
    await measure('that member catches up', {}, async () => {
      await member.start();
      const own = createClient({ endpoints: member.endpoint, timeoutMs: 120_000 });
      await own.kv.range({ key: 'large/199' }).finally(own.close);
    });
    return failures.every((count) => count === 0);
  } finally {
    client.close();
    await cluster.close();
    remove();
  }
}
