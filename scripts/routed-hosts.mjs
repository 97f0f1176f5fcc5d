// Hosts as Linux network namespaces around one router, which can drop their packets without telling anybody. The calling process is
// host 0. All namespaces are anonymous: they end with their processes, and the machine's own network is never touched.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { networkInterfaces } from 'node:os';

const UNSHARE = ['--user', '--map-root-user', '--net'];

/** Runs this script again in a network namespace of its own, and exits with its code. Returns in that second run only. */
export async function enterOwnNetwork() {
  if (process.env.REKNIT_OWN_NETWORK === '1' && Object.keys(networkInterfaces()).length === 0) return;
  const env = { ...process.env, REKNIT_OWN_NETWORK: '1', PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
  if (spawnSync('unshare', [...UNSHARE, 'ip', 'link'], { env }).status !== 0) {
    console.error('cannot make a network namespace: this needs Linux with util-linux and iproute2, and root or user namespaces');
    process.exit(2);
  }
  const child = spawn('unshare', [...UNSHARE, ...process.argv], { env, stdio: 'inherit' });
  // The terminal sends Ctrl-C to the child as well.
  process.on('SIGINT', () => undefined).on('SIGTERM', () => child.kill());
  const [code] = await once(child, 'exit');
  process.exit(code ?? 1);
}

/** @returns the pid of a process that holds a new namespace until this process ends */
async function newNamespace() {
  const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
  await once(holder.stdout, 'data');
  return holder.pid;
}

const inside = (pid) => ['--target', String(pid), '--net'];
const ip = (pid, commands) =>
  execFileSync('nsenter', [...inside(pid), 'ip', '-batch', '-'], { input: `${commands.join('\n')}\n` });

/** @param count hosts beside this process's own */
export async function routedHosts(count) {
  const router = await newNamespace();
  execFileSync('nsenter', [...inside(router), 'sh', '-c', 'echo 1 > /proc/sys/net/ipv4/ip_forward']);
  const pids = [process.pid, ...(await Promise.all(Array.from({ length: count }, newNamespace)))];
  const hosts = pids.map((pid, at) => {
    const [gateway, address, port] = [`10.0.${at}.1`, `10.0.${at}.2`, `port${at}`];
    ip(router, [
      `link add name ${port} type veth peer name eth0 netns ${pid}`,
      `address add ${gateway}/24 dev ${port}`,
      `link set ${port} up`,
    ]);
    ip(pid, ['link set lo up', `address add ${address}/24 dev eth0`, 'link set eth0 up', `route add default via ${gateway}`]);
    return { address, pid, wrapper: ['nsenter', ...inside(pid)] };
  });
  /** Drops the packets that match any of these selectors of `ip rule`. @returns what lets them pass again */
  const drop = (selectors) => {
    const change = (verb) =>
      ip(
        router,
        selectors.map((selector) => `rule ${verb} ${selector} blackhole`),
      );
    change('add');
    return () => change('del');
  };
  /** Drops every packet between any two of these hosts. @returns what heals the cut */
  const cut = (between) => drop(between.flatMap((from) => between.map((to) => `from ${from.address} to ${to.address}`)));
  return { hosts, cut, drop };
}
