// The users, keys and rules of a site. They are written to its machines' own disks, so they exist only inside its namespaces.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ADDRESSES = { a: '10.0.0.1', b: '10.0.0.2', c: '10.0.0.3', d: '10.0.0.4', e: '10.0.0.5' } as const;
export const SUDO_PASSWORD = "it's careful";

/** The desk's key logs in as root and as each of these. `admin` has sudo, `careful` has it with a password, and `guest` has none. */
const USERS = ['admin', 'careful', 'guest'];
const SYSTEMCTL = fileURLToPath(new URL('../../../tests/support/machines/systemctl.mjs', import.meta.url));

type Files = Readonly<Record<string, string>>;

export function makeKeys(directory: string): void {
  for (const name of ['host-key', 'user-key'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', name, '-f', join(directory, name)]);
}

function accounts(home: string): string {
  const own = [`root:x:0:0::${home}:/bin/sh`, ...USERS.map((name, at) => `${name}:x:${61_000 + at}:65534::/:/bin/sh`)];
  const others = readFileSync('/etc/passwd', 'utf8').split('\n');
  return [...own, ...others.filter((line) => !['root', ...USERS].includes(line.split(':')[0]!))].join('\n');
}

export const deskFiles = (directory: string, home: string): Files => ({
  '/etc/passwd': accounts(home),
  '/etc/ssh/ssh_known_hosts': `10.0.0.* ${readFileSync(join(directory, 'host-key.pub'), 'utf8')}`,
  '/etc/ssh/ssh_config': [
    `IdentityFile ${join(directory, 'user-key')}`,
    'UpdateHostKeys no',
    ...Object.entries(ADDRESSES).map(([name, address]) => `Host ${name}\nHostName ${address}`),
  ].join('\n'),
});

export function machineFiles(directory: string, { name, home, path }: Record<'name' | 'home' | 'path', string>): Files {
  const hash = execFileSync('openssl', ['passwd', '-6', '-stdin'], { input: SUDO_PASSWORD, encoding: 'utf8' }).trim();
  return {
    '/etc/passwd': accounts(home),
    '/etc/shadow': ['root', ...USERS].map((user) => `${user}:${user === 'careful' ? hash : '*'}:20000::::::`).join('\n'),
    '/etc/sudoers': `Defaults secure_path="${path}"\nroot,admin ALL=(ALL) NOPASSWD: ALL\ncareful ALL=(ALL) ALL`,
    '/etc/hosts': `127.0.0.1 localhost ${name}`,
    '/etc/ssh/authorized_keys': readFileSync(join(directory, 'user-key.pub'), 'utf8'),
    '/etc/ssh/sshd_config': [
      `HostKey ${join(directory, 'host-key')}`,
      'AuthorizedKeysFile /etc/ssh/authorized_keys',
      'AuthenticationMethods publickey',
      // The default exchange takes several times as long.
      'KexAlgorithms curve25519-sha256',
      'Subsystem sftp internal-sftp',
      `SetEnv PATH=${path}`,
    ].join('\n'),
    '/usr/local/bin/systemctl': `#!/bin/sh\nHOME="${home}" exec "${process.execPath}" "${SYSTEMCTL}" "$@"`,
    '/usr/local/bin/systemd-notify': '#!/bin/sh\necho "$@" >> "$NOTIFY_SOCKET"',
    '/usr/local/bin/journalctl': `#!/bin/sh\nexec tail -n 10 "${home}/journal"`,
  };
}
