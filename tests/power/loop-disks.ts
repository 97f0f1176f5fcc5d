// A disk for each host that really loses what was not synced: ext4 on a loop device, which is shut down without a flush of its journal.
import { execFileSync, spawnSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { HOSTS, type Host, type Machines } from '../failover/machines.js';

/** The image is sparse. */
const IMAGE_BYTES = 8 * 2 ** 30;
const LOOP_MAJOR = 7;
/** This is EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH. It checks once more which device it has opened. */
const SHUT_DOWN = `open(my $disk, '<', $ARGV[0]) or die "$!";
(stat $disk)[0] == $ARGV[1] or die 'it is not the loop device';
ioctl($disk, 0x8004587d, my $flags = pack('L', 2)) or die "$!"`;
/** The files of a killed process are closed a moment after it has gone. */
const UNMOUNT_ATTEMPTS = 200;
const UNSYNCED = 'this text is never synced';

const run = (program: string, ...words: readonly string[]): void => void execFileSync(program, words, { stdio: 'pipe' });

export class LoopDisks {
  readonly #machines: Machines;
  /** The device number of each mounted disk. */
  readonly #devices = new Map<Host, number>();

  /** @param owner the database's user */
  constructor(machines: Machines, owner: string) {
    this.#machines = machines;
    for (const host of HOSTS) {
      mkdirSync(this.#rootOf(host), { recursive: true });
      closeSync(openSync(this.#imageOf(host), 'wx'));
      truncateSync(this.#imageOf(host), IMAGE_BYTES);
      run('mkfs.ext4', '-q', '-E', 'lazy_journal_init=1', this.#imageOf(host));
      this.#mount(host);
      run('chown', `${owner}:`, machines.diskOf(host));
      run('sync', '--file-system', this.#rootOf(host));
    }
  }

  /** Cuts the power of these hosts, and mounts what their disks then hold. @returns how many have lost an unsynced file */
  async cutPower(hosts: readonly Host[]): Promise<number> {
    for (const host of hosts) this.#machines.freeze(host);
    for (const host of hosts) {
      writeFileSync(this.#witnessOf(host), UNSYNCED);
      run('perl', '-e', SHUT_DOWN, this.#rootOf(host), `${this.#devices.get(host)}`);
    }
    await this.#machines.powerOff(hosts);
    for (const host of hosts) {
      for (const path of [...this.#partsOf(host).values(), this.#rootOf(host)]) await unmount(path);
      this.#mount(host);
    }
    const witnesses = hosts.map((host) => this.#witnessOf(host));
    const lost = witnesses.filter((file) => !existsSync(file) || readFileSync(file, 'utf8') !== UNSYNCED);
    for (const file of witnesses) rmSync(file, { force: true });
    return lost.length;
  }

  /** The kernel releases the loop device with its last mount, also when the site is killed. */
  #mount(host: Host): void {
    const root = this.#rootOf(host);
    run('mount', '-o', 'loop,noinit_itable', this.#imageOf(host), root);
    const { dev } = statSync(root);
    if (((dev >> 8) & 0xfff) !== LOOP_MAJOR || dev === statSync(this.#imageOf(host)).dev)
      throw new Error(`${root} is not on a loop device of its own`);
    this.#devices.set(host, dev);
    for (const [name, path] of this.#partsOf(host)) {
      for (const each of [join(root, name), path]) mkdirSync(each, { recursive: true });
      run('mount', '--bind', join(root, name), path);
    }
  }

  /** The database shares the disk with the agent and the store, whose syncs commit the journal at any moment. */
  #partsOf(host: Host): ReadonlyMap<string, string> {
    return new Map([
      ['system', this.#machines.path(host)],
      ['database', this.#machines.diskOf(host)],
    ]);
  }

  #rootOf(host: Host): string {
    return this.#machines.path('volumes', host);
  }

  #imageOf(host: Host): string {
    return `${this.#rootOf(host)}.img`;
  }

  #witnessOf(host: Host): string {
    return join(this.#rootOf(host), 'unsynced');
  }
}

async function unmount(path: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { status, stderr } = spawnSync('umount', [path]);
    if (status === 0) return;
    if (attempt === UNMOUNT_ATTEMPTS) throw new Error(`cannot unmount ${path}: ${stderr}`);
    await sleep(50);
  }
}
