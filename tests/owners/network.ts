// Joins machines by a network, with the real ssh from the operator's desk to each host.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { makeTarballs } from '../support/machines/tarballs.js';
import { CHECKOUT, type Machine } from './machine.js';

export const DESK_ADDRESS = '10.0.0.100';
/** It is on the desk, and links to the Node.js and the libraries of the checkout. */
export const TARBALL = '/root/reknit.tar.gz';

const ROOT = resolve(import.meta.dirname, '../..');
const SSH = ['/usr/bin/ssh', '/usr/sbin/sshd', '/usr/lib/openssh/sshd-session', '/usr/lib/openssh/sshd-auth'].filter(existsSync);

const initOf = ({ cgroup }: Machine): string => readFileSync(join(cgroup, 'init.scope/cgroup.procs'), 'utf8').split('\n')[0]!;

/** The machines' Debian has no ssh, so they get that of this computer, with the libraries that they lack. */
function packSsh(): Buffer {
  const libraries = execFileSync('ldd', SSH, { encoding: 'utf8' }).match(/(?<==> )\S+/g) ?? [];
  return execFileSync('tar', ['-chPf', '-', ...SSH, ...new Set(libraries)], { maxBuffer: 2 ** 27 });
}

async function packReknit(): Promise<Buffer> {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-network-'));
  try {
    const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    await makeTarballs({ directory, atDesk: (name) => join(directory, name!) }, { reknit: version });
    return readFileSync(join(directory, 'reknit.tar.gz'));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** One key serves for all logins, and as the key of all hosts. */
function makeKey(): Record<'secret' | 'pub', string> {
  const path = join(mkdtempSync(join(tmpdir(), 'reknit-keys-')), 'key');
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path]);
  const key = { secret: readFileSync(path, 'utf8'), pub: readFileSync(`${path}.pub`, 'utf8').trim() };
  rmSync(dirname(path), { recursive: true });
  return key;
}

/** The hosts get the addresses 10.0.0.1, 10.0.0.2 and so on, and lose their `reknit` command. */
export async function connect(desk: Machine, hosts: readonly Machine[]): Promise<void> {
  const { secret, pub } = makeKey();
  const ssh = packSsh();
  for (const machine of [desk, ...hosts]) {
    await machine.run('tar -xP --skip-old-files --keep-directory-symlink', ssh);
    await machine.run(`umask 077; mkdir -p .ssh; cat >.ssh/id_ed25519; echo '${pub}' >.ssh/authorized_keys`, secret);
    await machine.run(`mkdir -p $(dirname ${ROOT} ${process.execPath}); [ -e ${ROOT} ] || ln -s ${CHECKOUT} ${ROOT}
      [ -e ${process.execPath} ] || ln -s /usr/local/bin/node ${process.execPath}`);
  }
  await desk.write(TARBALL, await packReknit());
  await desk.run(`echo '10.0.0.* ${pub}' >.ssh/known_hosts
    ip link add lan type bridge; ip address add ${DESK_ADDRESS}/24 dev lan; ip link set lan up`);
  for (const [at, host] of hosts.entries()) {
    const cable = `to${at + 1}`;
    execFileSync('ip', [
      'link',
      'add',
      cable,
      'netns',
      initOf(desk),
      'type',
      'veth',
      'peer',
      'name',
      'eth0',
      'netns',
      initOf(host),
    ]);
    await desk.run(`ip link set ${cable} master lan up`);
    await host.run(`ip address add 10.0.0.${at + 1}/24 dev eth0; ip link set eth0 up; rm /usr/local/bin/reknit
      useradd --system sshd; usermod -p '*' root; mkdir -p /run/sshd
      /usr/sbin/sshd -f /dev/null -h /root/.ssh/id_ed25519 -o KexAlgorithms=curve25519-sha256`);
  }
}
