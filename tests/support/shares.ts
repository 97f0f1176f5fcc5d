// SMB shares for a kernel without CIFS. They need root, and the packages samba, fuse3 and python3-fusepy.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { askTcp } from '../../packages/drivers/linux/src/probes/ask-tcp.js';
import { freePorts } from './ports.js';
import { atEnd, scratchDirectory } from './scratch.js';

const PASSWORD = 'password-of-the-share';

function serve([program = '', ...words]: readonly string[]): void {
  // Samba signals its whole process group when it exits.
  const child = spawn(program, words, { stdio: 'ignore', detached: true });
  const exit = once(child, 'exit');
  atEnd(() => child.kill() && exit);
}

async function mountWith(
  command: (paths: Record<'home' | 'files' | 'target', string>) => Promise<readonly string[]>,
): Promise<string> {
  const home = scratchDirectory();
  const [files, target] = [join(home, 'files'), join(home, 'share')];
  fs.chmodSync(home, 0o755);
  for (const path of [files, target]) fs.mkdirSync(path);
  serve(await command({ home, files, target }));
  atEnd(() => spawnSync('umount', ['--lazy', target]));
  await expect.poll(() => fs.statSync(target).dev).not.toBe(fs.statSync(home).dev);
  return target;
}

/** A real Samba on loopback, mounted with rclone's SMB client. It has no links, and ignores modes and syncs of folders. */
export const mountSamba = (): Promise<string> =>
  mountWith(async ({ home, files, target }) => {
    const [[port], file] = [await freePorts(1), join(home, 'smb.conf')];
    const folders = ['private dir', 'lock dir', 'state directory', 'cache directory', 'pid directory', 'ncalrpc dir'];
    const lines = [
      ...['[global]', 'interfaces = 127.0.0.1', 'bind interfaces only = yes', `smb ports = ${port}`, 'disable netbios = yes'],
      ...['load printers = no', `log file = ${home}/log`, ...folders.map((name) => `${name} = ${home}`)],
      ...['[backups]', `path = ${files}`, 'read only = no'],
    ];
    fs.writeFileSync(file, `${lines.join('\n')}\n`);
    execFileSync('chown', ['postgres', files]);
    execFileSync('smbpasswd', ['-c', file, '-s', '-a', 'postgres'], { input: `${PASSWORD}\n${PASSWORD}\n` });
    serve(['smbd', '--foreground', '--no-process-group', '-s', file]);
    await expect.poll(() => askTcp(`127.0.0.1:${port}`, 1000)).toMatchObject({ outcome: 'good' });
    const pass = execFileSync('rclone', ['obscure', PASSWORD], { encoding: 'utf8' }).trim();
    const remote = `:smb,host=127.0.0.1,port=${port},user=postgres,pass=${pass}:backups`;
    return ['rclone', 'mount', remote, target, '--allow-other', '--config=', `--cache-dir=${home}`];
  });

/** It refuses links, modes, owners, syncs of folders, and the names that Windows forbids. */
export const mountStrictShare = (): Promise<string> =>
  mountWith(async ({ files, target }) => ['/usr/bin/python3', join(import.meta.dirname, 'strict-share.py'), files, target]);
