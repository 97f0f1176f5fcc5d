// Runs the member's image without a container engine: each sandbox has namespaces, a root and a new address on one bridge. The base
// image is this machine's /usr. The process that uses this must have its own network and mounts, and the unpacked tarball in ./opt.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Namespace, Running } from '@reknit/drill/rig';

export const CONTAINERS = fileURLToPath(new URL('../../../containers', import.meta.url));
export const GATEWAY = '10.42.0.1';
const TOOLS = process.env.KUBERNETES_BIN ?? '/opt/reknit-kubernetes/bin';
/** A name is unknown, or has its old address, for this long. */
const DNS_LATE_MS = 3000;

const instruction = (name) => new RegExp(`^${name} (.*)$`, 'm').exec(readFileSync(`${CONTAINERS}/Containerfile`, 'utf8'))[1];
export const IMAGE = {
  entrypoint: JSON.parse(instruction('ENTRYPOINT')),
  user: instruction('USER'),
  env: instruction('ENV').split(' '),
};

const hub = new Namespace(process.pid);
let records = new Map();
let sandboxes = 0;

export function openNetwork() {
  assert.deepEqual([process.pid, networkInterfaces()], [1, {}], 'this needs namespaces of its own');
  hub.ip(
    'link set lo up',
    'link add pods address 02:00:10:42:00:01 type bridge',
    `address add ${GATEWAY}/24 dev pods`,
    'link set pods up',
  );
  writeFileSync('resolv.conf', `nameserver ${GATEWAY}\n`);
  execFileSync('mount', ['--bind', 'resolv.conf', '/etc/resolv.conf']);
  const dns = createSocket('udp4', (query, { port, address }) => dns.send(answerTo(query), port, address));
  dns.bind(53, GATEWAY);
}

/** @param {Map<string, string[]>} addresses by name */
export const publishLate = (addresses) => void setTimeout(() => (records = addresses), DNS_LATE_MS);

function answerTo(query) {
  const labels = [];
  let at = 12;
  for (; query[at] > 0; at += query[at] + 1) labels.push(query.toString('latin1', at + 1, at + 1 + query[at]));
  const known = records.get(labels.join('.'));
  const addresses = query.readUInt16BE(at + 1) === 1 ? (known ?? []) : [];
  const header = [query[0], query[1], 0x85, known ? 0x80 : 0x83, 0, 1, 0, addresses.length, 0, 0, 0, 0];
  const answers = addresses.flatMap((address) => [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...address.split('.').map(Number)]);
  return Buffer.from([...header, ...query.subarray(12, at + 5), ...answers]);
}

/** Starts a program that sees nothing of the user's own clusters or proxies. */
export function start(program, words, variables = {}) {
  const env = {
    PATH: `${TOOLS}:${resolve('opt/reknit/bin')}:/usr/bin:/usr/sbin`,
    HOME: resolve(),
    KUBECONFIG: resolve('kubeconfig'),
  };
  return new Running(spawn(program, words, { env: { ...env, ...variables }, stdio: ['ignore', 'pipe', 'pipe'] }));
}

export function logged(name, running) {
  running.child.stderr.on('data', (text) => appendFileSync(`${name}.log`, text));
  return running;
}

export async function outputOf(running) {
  const { code, output, errors } = await running.ended();
  assert.equal(code, 0, `${running.child.spawnargs.slice(-6).join(' ')}: ${output}${errors}`);
  return output;
}

/** No word of the line may contain a space. */
export const run = (line, variables) => outputOf(start(line.split(' ')[0], line.split(' ').slice(1), variables));

export async function until(what, holds) {
  for (const deadline = performance.now() + 180_000; !(await holds()); await sleep(300))
    assert(performance.now() < deadline, `never: ${what}`);
}

export class Sandbox {
  #number = ++sandboxes;
  address = `10.42.0.${this.#number + 1}`;
  #root = resolve(`roots/${this.#number}`);
  #namespace;
  #enter;

  /** @param mounts each has `from`, `to` and `readOnly`; without `from` it is a new tmpfs */
  async open({ hostName, mounts, readOnly, user = IMAGE.user, group = '', env }) {
    const root = this.#root;
    const base = [...['/usr', '/dev'].map((from) => ({ from, to: from })), { from: resolve('opt'), to: '/opt' }];
    const all = [...base.map((mount) => ({ ...mount, readOnly: true })), ...mounts];
    for (const path of ['/etc', '/proc', ...all.map(({ to }) => to)]) mkdirSync(root + path, { recursive: true });
    writeFileSync(`${root}/etc/hosts`, `127.0.0.1 localhost\n${this.address} ${hostName}\n`);
    writeFileSync(`${root}/etc/nsswitch.conf`, 'hosts: files dns\n');
    const bind = ({ from, to, readOnly }) =>
      `mount ${from ? `--bind ${from}` : '-t tmpfs none'} ${readOnly ? '-o ro' : ''} ${root}${to}`;
    const script = [
      `cp resolv.conf ${root}/etc; ln -s usr/bin usr/lib usr/lib64 ${root}`,
      ...[{ from: root, to: '', readOnly }, ...all].map(bind),
      `mount -t proc proc ${root}/proc`,
    ];
    this.#namespace = await Namespace.create(['--mount', '--pid', '--fork'], script.join('\n'));
    hub.connect(`pod${this.#number}`, this.#namespace, this.address);
    hub.ip(`link set pod${this.#number} master pods`);
    const variables = [...IMAGE.env, ...Object.entries(env).map((entry) => entry.join('='))];
    const inside = ['chroot', `--userspec=${user}`, `--groups=${group}`, root, 'env', '-i', ...variables];
    this.#enter = [...this.#namespace.wrapper.slice(1), '--mount', '--pid', ...inside];
    return this;
  }

  exec(words) {
    return start('nsenter', [...this.#enter, ...words]);
  }

  /** A shell script that does what `exec` does. */
  get script() {
    return `exec nsenter ${this.#enter.map((word) => `'${word}'`).join(' ')} "$@"`;
  }

  /** The cable goes first, so that no peer is told. */
  async close() {
    hub.ip(`link delete pod${this.#number}`);
    await this.#namespace.close();
  }
}
