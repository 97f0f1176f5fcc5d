// A machine of its own for one data set. Its paths, ports and host name are the same wherever it runs, and it sees no other process.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Running } from '@reknit/drill/rig';

export class Sandbox implements Disposable {
  /** Programs see it as /srv. */
  readonly #root = mkdtempSync(join(tmpdir(), 'reknit-frozen-'));
  /** The folder that is frozen. Programs see it as /srv/shop. */
  readonly project: string = join(this.#root, 'shop');
  readonly #mounts: string[] = [];

  constructor() {
    chmodSync(this.#root, 0o755);
    for (const folder of ['shop', 'bin', 'home', 'tmp']) mkdirSync(join(this.#root, folder));
    chmodSync(join(this.#root, 'tmp'), 0o1777);
    writeFileSync(join(this.#root, 'machine-id'), `${'5'.repeat(32)}\n`);
    writeFileSync(join(this.#root, 'bin/node'), '');
    this.#mount(process.execPath, 'bin/node');
  }

  /** Shows a folder as /srv/NAME. */
  install(folder: string, name: string): void {
    mkdirSync(join(this.#root, name));
    this.#mount(folder, name);
  }

  /**
   * Boots, runs a program of the folder `inside`, and returns what it has printed. When it exits, the kernel kills all that it has
   * started at once, so every run ends in a crash.
   */
  async run(program: string, ...words: readonly string[]): Promise<string> {
    writeFileSync(join(this.#root, 'boot-id'), `${randomUUID()}\n`);
    // The shell stays as process 1, because Node.js would not reap orphans.
    const script = [
      'set -e',
      ...this.#mounts,
      'mount --rbind . /srv',
      'mount --bind /srv/boot-id /proc/sys/kernel/random/boot_id',
      '[ ! -e /etc/machine-id ] || mount --bind /srv/machine-id /etc/machine-id',
      'echo shop > /proc/sys/kernel/hostname',
      'ip link set lo up',
      'cd /srv/shop',
      'node "$@"',
      'exit',
    ].join('\n');
    const namespaces = ['--mount', '--net', '--uts', '--ipc', '--pid', '--mount-proc', '--kill-child'];
    const path = fileURLToPath(new URL(`inside/${program}`, import.meta.url));
    const env = { PATH: '/srv/bin:/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/srv/home', TMPDIR: '/srv/tmp', USER: 'root' };
    // The sandbox ends with the test, also if that is killed.
    const child = spawn('setpriv', ['--pdeathsig=KILL', 'unshare', ...namespaces, 'bash', '-c', script, 'init', path, ...words], {
      cwd: this.#root,
      detached: true,
      env,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const { code, output, errors } = await new Running(child).ended();
    if (code !== 0) throw new Error(`${program} has exited with ${code}:\n${output}${errors}`);
    return output;
  }

  [Symbol.dispose](): void {
    rmSync(this.#root, { recursive: true, force: true, maxRetries: 5 });
  }

  #mount(source: string, name: string): void {
    this.#mounts.push(`mount --bind '${source.replaceAll("'", `'\\''`)}' ${name}`);
  }
}
