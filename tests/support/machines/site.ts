// Machines as Linux namespaces on one bridge, and an operator's desk from which `ssh NAME` reaches them. Each has its own network,
// processes and system folders, and all share /mnt. The namespaces have no names and end with this process, so nothing is left behind.
// ssh, sshd and sudo are the real ones, and systemctl.mjs stands in for systemd.
import { type ChildProcess, type StdioOptions, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Namespace, Running } from '@reknit/drill/rig';
import { ADDRESSES, deskFiles, machineFiles, makeKeys } from './system-files.js';

export type MachineName = keyof typeof ADDRESSES;

const PATH = `/usr/local/sbin:/usr/local/bin:${dirname(process.execPath)}:/usr/bin:/bin:/usr/sbin:/sbin`;
/** What a machine writes below these folders goes to its own disk. */
const OWN_FOLDERS = ['/etc', '/opt', '/srv', '/usr/local', '/var/lib', '/var/log'];
/** One script may restart every machine in turn, on a busy computer. */
const SCRIPT_WITHIN_MS = 400_000;

/** False, with a line that says why, where namespaces cannot be made. */
export function canHaveMachines(): boolean {
  const probe = ['--net', '--mount', '--pid', '--fork', 'ip', 'link', 'add', 'probe', 'type', 'bridge'];
  if (spawnSync('unshare', probe).status === 0 && existsSync('/usr/sbin/sshd')) return true;
  console.warn('not tried on several machines: that needs root, util-linux, iproute2, OpenSSH and sudo');
  return false;
}

export class Site {
  readonly directory: string = mkdtempSync(join(tmpdir(), 'reknit-site-'));
  readonly #holders = new Map<string, Namespace>();
  readonly #started: Running[] = [];
  #shell: Running | undefined;
  #scripts = 0;

  /** Starts the desk and these machines. */
  async open(...names: readonly MachineName[]): Promise<void> {
    mkdirSync(join(this.directory, 'shared'));
    makeKeys(this.directory);
    const desk = await this.#hold('desk', ['--mount']);
    desk.ip('link set lo up', 'link add lan type bridge', 'address add 10.0.0.100/24 dev lan', 'link set lan up');
    for (const name of names) await this.boot(name);
  }

  /** The path at which this process finds the operator's files. */
  atDesk(...parts: readonly string[]): string {
    return join(this.#disk('desk'), 'home', ...parts);
  }

  /** The path at which this process finds a file of a machine that is on. */
  fileOn(name: MachineName | 'desk', path: string): string {
    return `/proc/${this.#holders.get(name)!.pid}/root${path}`;
  }

  /** Turns a machine on, and starts its enabled units. Resolves when they are ready or have failed. */
  async boot(name: MachineName): Promise<void> {
    const startUp = `hostname ${name}
      mkdir -p /run/sshd /run/systemd/system
      /usr/sbin/sshd -E /run/sshd.log
      timeout 60 sh -c 'until [ -s /run/sshd.pid ]; do sleep 0.05; done'`;
    const machine = await this.#hold(name, ['--mount', '--uts', '--pid', '--fork', '--mount-proc'], startUp);
    const [desk, address] = [this.#holders.get('desk')!, ADDRESSES[name]];
    desk.connect(`to-${name}`, machine, address);
    desk.ip(`link set to-${name} master lan`);
    await this.start('ssh', name, 'systemctl default').ended();
  }

  /** Stops the units of a machine as `poweroff` does, and then turns it off. */
  async shutDown(name: MachineName): Promise<void> {
    const { code, errors } = await this.start('ssh', name, 'systemctl stop-all').ended();
    await this.powerOff(name);
    if (code !== 0) throw new Error(`${name} has not shut down in order: ${errors}`);
  }

  /** The cable goes first, so that no peer is told that its connections have ended. */
  async powerOff(...names: readonly MachineName[]): Promise<void> {
    this.#holders.get('desk')!.ip(...names.map((name) => `link delete to-${name}`));
    await Promise.all(names.map((name) => this.#end(name)));
  }

  /** Turns the machines off, and gives them empty disks. */
  async destroy(...names: readonly MachineName[]): Promise<void> {
    await this.powerOff(...names);
    for (const name of names) rmSync(this.#disk(name), { recursive: true });
  }

  /** Types into the operator's shell, which keeps its variables. Resolves to the output, and rejects at the first failed command. */
  async type(script: string): Promise<string> {
    const running = (this.#shell ??= this.#spawn(['bash', '-e', '-o', 'pipefail'], 'pipe'));
    const [from, end] = [running.output.length, `end of script ${++this.#scripts}`];
    running.child.stdin!.write(`{\n${script}\n} </dev/null 2>&1\necho "${end}"\n`);
    await running.said(new RegExp(end), from, SCRIPT_WITHIN_MS);
    return running.output.slice(from, running.output.lastIndexOf(end));
  }

  /** Starts a program at the desk. */
  start(...words: readonly string[]): Running {
    return this.#spawn(words, 'ignore');
  }

  /** Starts a program at the desk, with the terminal of this process. */
  attach(...words: readonly string[]): ChildProcess {
    return this.#enterDesk(words, 'inherit');
  }

  async close(): Promise<void> {
    this.#shell?.child.stdin?.end();
    await Promise.all([...this.#holders.keys()].map((name) => this.#end(name)));
    for (const running of this.#started) await running.kill();
    rmSync(this.directory, { recursive: true, force: true });
  }

  #disk(name: string): string {
    return join(this.directory, 'disks', name);
  }

  #spawn(words: readonly string[], input: 'pipe' | 'ignore'): Running {
    const running = new Running(this.#enterDesk(words, [input, 'pipe', 'pipe']));
    this.#started.push(running);
    return running;
  }

  #enterDesk(words: readonly string[], stdio: StdioOptions): ChildProcess {
    const enter = ['--target', `${this.#holders.get('desk')!.pid}`, '--net', '--mount', 'sh', '-c', 'cd && exec "$@"', 'sh'];
    return spawn('nsenter', [...enter, ...words], { env: { PATH, HOME: this.atDesk() }, stdio });
  }

  #formatDisk(name: string): void {
    const home = join(this.#disk(name), 'home');
    mkdirSync(home, { recursive: true });
    const files = name === 'desk' ? deskFiles(this.directory, home) : machineFiles(this.directory, { name, home, path: PATH });
    for (const [path, text] of Object.entries(files)) {
      const file = join(this.#disk(name), 'files', path);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, `${text}\n`, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
    }
  }

  async #hold(name: string, namespaces: readonly string[], prepare: string = 'true'): Promise<Namespace> {
    if (this.#holders.has(name)) throw new Error(`${name} is on already`);
    if (!existsSync(this.#disk(name))) this.#formatDisk(name);
    const overlays = OWN_FOLDERS.map((folder) => {
      const [upper, work] = ['files', 'work'].map((part) => join(this.#disk(name), part, folder));
      for (const each of [upper!, work!]) mkdirSync(each, { recursive: true });
      return `mount -n -t overlay overlay -o lowerdir=${folder},upperdir=${upper},workdir=${work} ${folder}`;
    });
    const mounts = [...overlays, 'mount -n -t tmpfs tmpfs /run', `mount -n --bind ${join(this.directory, 'shared')} /mnt`];
    const holder = await Namespace.create(namespaces, [...mounts, prepare].join('\n'));
    this.#holders.set(name, holder);
    return holder;
  }

  /** When its first process ends, the kernel kills every other process of a machine. */
  async #end(name: string): Promise<void> {
    const holder = this.#holders.get(name)!;
    this.#holders.delete(name);
    await holder.close();
  }
}
