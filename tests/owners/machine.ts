// A Debian with a real systemd and a real Docker, in namespaces of its own. It has no network but its own, and forgets all at its end.
// A benchmark loads this file without vitest and without a build, so it imports only from Node.js.
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const HERE = fileURLToPath(new URL('.', import.meta.url));
const BOOT_MS_MAX = 120_000;

/** Where the machine sees the checkout, read-only. Its PATH has `node` and `reknit`. */
export const CHECKOUT = '/opt/checkout';

/** They are installed with Debian's defaults, and start only where a test asks for them. */
export type Service = 'docker' | 'nginx' | 'postgresql' | 'redis-server' | 'mariadb';

/** `app` is Debian with Node.js and curl. `servers` also has the four servers. Neither has an entry point. */
export type Image = 'app' | 'servers';

export interface MachineOptions {
  readonly services?: readonly Service[];
  /** These need the service `docker`. */
  readonly images?: readonly Image[];
  /** Another built checkout, which the machine gets instead of this one. */
  readonly checkout?: string;
}

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** The first call on a host takes a few minutes. */
export async function installedSystem(): Promise<string> {
  const { stdout } = await promisify(execFile)('sh', [join(HERE, 'install.sh')], { maxBuffer: 2 ** 26 });
  return stdout.trim();
}

export class Machine {
  /** Its folder on the host. Every process of the machine is below it. */
  readonly cgroup: string;
  readonly #boot: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<unknown>;

  private constructor(boot: ChildProcessWithoutNullStreams, ended: Promise<unknown>, cgroup: string) {
    this.#boot = boot;
    this.#ended = ended;
    this.cgroup = cgroup;
  }

  static async boot({ services = [], images = [], checkout = join(HERE, '../..') }: MachineOptions = {}): Promise<Machine> {
    const words = [join(HERE, 'boot.sh'), await installedSystem(), checkout, realpathSync(process.execPath)];
    // In a process group of its own, boot.sh outlives a killed test run, and cleans up.
    const boot = spawn('bash', words, { detached: true });
    const ended = once(boot, 'exit');
    let errors = '';
    boot.stderr.on('data', (text: Buffer) => (errors += text));
    const { value: cgroup = '' } = await createInterface(boot.stdout)[Symbol.asyncIterator]().next();
    const machine = new Machine(boot, ended, cgroup);
    try {
      await machine.#booted();
      if (services.length > 0) await machine.run(`systemctl enable --now ${services.join(' ')}`);
      for (const image of images) await machine.run(`import-image ${image}`);
      return machine;
    } catch (cause) {
      await machine.stop();
      throw new Error(`The test machine did not boot. It needs root, namespaces, cgroup2 and overlayfs.\n${errors}`, { cause });
    }
  }

  /** Starts a shell script as root in /root. Killing the child does not end the script, which ends with the machine. */
  spawn(script: string): ChildProcessWithoutNullStreams {
    return spawn('sh', [join(HERE, 'enter.sh'), this.cgroup, 'bash', '-c', script]);
  }

  /** It waits until the output is closed, so redirect that of what stays in the background. */
  async try(script: string, input: string | Uint8Array = ''): Promise<Outcome> {
    const child = this.spawn(script);
    // A script may exit without reading its input.
    child.stdin.on('error', () => undefined).end(input);
    const [stdout, stderr, [code]] = await Promise.all([child.stdout.toArray(), child.stderr.toArray(), once(child, 'exit')]);
    return { code: code ?? -1, stdout: `${Buffer.concat(stdout)}`.trimEnd(), stderr: `${Buffer.concat(stderr)}`.trimEnd() };
  }

  /** Returns the standard output. The first command that fails ends the script, and the error shows the end of the journal. */
  async run(script: string, input: string | Uint8Array = ''): Promise<string> {
    const { code, stdout, stderr } = await this.try(`set -e\n${script}`, input);
    if (code === 0) return stdout;
    const journal = await this.try('journalctl -n 12 -o cat | cut -c-200');
    throw new Error(`${script}\nexited with ${code}:\n${stdout}\n${stderr}\nThe journal ends with:\n${journal.stdout}`);
  }

  /** Returns the major version of its PostgreSQL, which is part of the names of its unit and its folders. */
  postgresVersion(): Promise<string> {
    return this.run('ls /etc/postgresql');
  }

  /** Creates the folders of the path too. */
  async write(path: string, content: string | Uint8Array): Promise<void> {
    await this.run(`mkdir -p "$(dirname '${path}')"; cat >'${path}'`, content);
  }

  /** Kills every process of the machine, and removes its cgroup. */
  async stop(): Promise<void> {
    this.#boot.stdin.end();
    await this.#ended;
  }

  async #booted(): Promise<void> {
    const processes = join(this.cgroup, 'init.scope/cgroup.procs');
    const end = Date.now() + BOOT_MS_MAX;
    const isUp = async (): Promise<boolean> =>
      existsSync(processes) &&
      readFileSync(processes, 'utf8') !== '' &&
      /^(running|degraded)$/.test((await this.try(`timeout ${BOOT_MS_MAX / 1000} systemctl is-system-running --wait`)).stdout);
    while (!(await isUp())) {
      if (this.#boot.exitCode !== null || this.#boot.signalCode !== null) throw new Error('boot.sh has exited');
      if (Date.now() > end) throw new Error('systemd has not finished its start');
      await sleep(100);
    }
  }
}
