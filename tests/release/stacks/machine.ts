// The machine of an ordinary user: a small disk as the home, and a namespace of processes, which a reboot ends all at once.
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { copyFileSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { commandLineOf, type Ended, findProcesses, Running } from '@reknit/drill/rig';
import { expect } from 'vitest';

const USER = 'nobody';
const BOOT = `mount --bind "$0" /proc/sys/kernel/random/boot_id && mount -t tmpfs tmpfs /dev/shm && echo booted && exec tini sleep infinity`;

export class Machine {
  readonly home: string;
  readonly #project: string;
  #booted: { readonly init: number; readonly running: Running } | undefined;

  /** @param project where the package is installed */
  constructor(project: string, name: string) {
    this.#project = project;
    this.home = join(project, name);
    // Other processes would share the pages of Node.js, and make those here look smaller.
    copyFileSync(process.execPath, join(project, 'node_modules/.bin/node'));
    execFileSync('mount', ['--mkdir', '-t', 'tmpfs', '-o', 'size=1500m,mode=755', 'tmpfs', this.home]);
  }

  handToUser(): void {
    execFileSync('chown', ['-R', `${USER}:`, this.home]);
  }

  async boot(): Promise<void> {
    const bootId = `${this.home}.boot`;
    writeFileSync(bootId, `${randomUUID()}\n`);
    const child = spawn('unshare', ['--pid', '--ipc', '--mount-proc', '--kill-child', 'sh', '-c', BOOT, bootId]);
    const running = new Running(child);
    await running.said(/booted/);
    const [init] = findProcesses((pid) => procFile(pid, 'status').includes(`\nPPid:\t${child.pid}\n`));
    this.#booted = { init: init!, running };
  }

  /** No process gets the time to stop. */
  async halt(): Promise<void> {
    if (this.#booted === undefined) return;
    process.kill(this.#booted.init, 'SIGKILL');
    await this.#booted.running.ended();
    this.#booted = undefined;
  }

  /** Runs a line of the user's shell. */
  run(line: string): Promise<Ended> {
    const bins = [join(this.#project, 'node_modules/.bin'), '/usr/bin', '/opt/reknit-gitea/bin'];
    const enter = ['--target', `${this.#booted!.init}`, '--pid', '--ipc', '--mount'];
    const asUser = ['setpriv', '--reuid', USER, '--regid', 'nogroup', '--clear-groups'];
    const env = { PATH: bins.join(':'), HOME: this.home, USER, LANG: 'C.UTF-8' };
    return new Running(spawn('nsenter', [...enter, ...asUser, 'sh', '-c', `cd && ${line}`], { env })).ended();
  }

  async succeed(line: string): Promise<string> {
    const { code, output, errors } = await this.run(line);
    expect(code, `${line}: ${output}${errors}`).toBe(0);
    return output;
  }

  /** @returns a function that makes room again */
  fillDisk(): () => void {
    const filler = join(this.home, 'filler');
    expect(`${spawnSync('dd', ['if=/dev/zero', `of=${filler}`, 'bs=1M', 'oflag=append', 'conv=notrunc']).stderr}`).toContain(
      'No space',
    );
    return () => rmSync(filler, { force: true });
  }

  /** Returns the proportional set size of Reknit's own processes in MB, by their role. */
  ownMemory(): Readonly<Record<string, number>> {
    const namespaceOf = (pid: number): string | undefined => attempt(() => readlinkSync(`/proc/${pid}/ns/pid`));
    const sizes: Record<string, number> = {};
    for (const pid of findProcesses((each) => namespaceOf(each) === namespaceOf(this.#booted!.init))) {
      const [role] = Object.entries(ROLES).find(([, pattern]) => pattern.test(attempt(() => commandLineOf(pid)) ?? '')) ?? [];
      const kilobytes = Number(/^Pss: +(\d+)/m.exec(procFile(pid, 'smaps_rollup'))?.[1] ?? 0);
      if (role !== undefined) sizes[role] = (sizes[role] ?? 0) + kilobytes / 1024;
    }
    return sizes;
  }

  async close(): Promise<void> {
    await this.halt();
    execFileSync('umount', ['--lazy', this.home]);
  }
}

const ROLES: Readonly<Record<string, RegExp>> = {
  shells: /^(\S*\/)?(sh|cat|sleep(?! infinity))\b/,
  agent: /main\.js agent /,
  store: /main\.js node /,
  proxy: /proxy-main\.js/,
  others: /node_modules\/reknit\//,
};

const procFile = (pid: number, name: string): string => attempt(() => readFileSync(`/proc/${pid}/${name}`, 'utf8')) ?? '';
