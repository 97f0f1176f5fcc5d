// The volumes of a site's hosts, which are bind mounts. Their files are changed in place, because the snapshot of a block device keeps
// the inodes too.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { HOSTS, type Host, type Machines } from '../failover/machines.js';
import type { Kind, Part } from './draw.js';

/** Each write has this text in its value, so that it can be found in the files. */
export const markOf = (id: number): string => `[write ${id}]`;

const LOGS = { postgres: 'pg_wal', redis: 'appendonlydir', store: 'wal' };
/** rsync exits with this code if a running program has removed a file meanwhile. */
const FILE_VANISHED = 24;

const run = (program: string, ...words: readonly string[]): void => void execFileSync(program, words, { stdio: 'pipe' });
const grep = (...words: readonly string[]): string =>
  spawnSync('grep', ['-raos', ...words], { encoding: 'latin1', maxBuffer: 2 ** 28 }).stdout;

export class Volumes {
  readonly #machines: Machines;
  readonly #kind: Kind;

  constructor(machines: Machines, kind: Kind) {
    this.#machines = machines;
    this.#kind = kind;
    for (const host of HOSTS)
      for (const part of kind === 'store' ? (['system'] as const) : (['system', 'database'] as const)) {
        for (const path of [this.#deviceOf(host, part), this.#pathOf(host, part)]) {
          mkdirSync(path, { recursive: true });
          if (part === 'database') run('chown', `${kind}:`, path);
        }
        this.mount(host, part);
      }
  }

  mount(host: Host, part: Part): void {
    run('mount', '--bind', this.#deviceOf(host, part), this.#pathOf(host, part));
  }

  /** Leaves an empty mount point. */
  unmount(host: Host, part: Part): void {
    run('umount', '--lazy', this.#pathOf(host, part));
    this.erase(host, part);
  }

  erase(host: Host, part: Part): void {
    const path = this.#pathOf(host, part);
    for (const name of readdirSync(path)) if (part !== 'agent' || name !== host) rmSync(join(path, name), { recursive: true });
  }

  /** The first pass keeps the time short for which the host stands still. */
  snapshot(host: Host, parts: readonly Part[]): void {
    const copyAll = (): void => {
      for (const part of parts) copy(this.#pathOf(host, part), this.#snapshotOf(host, part), excluded(host, part));
    };
    copyAll();
    const thaw = this.#machines.freeze(host);
    copyAll();
    thaw();
  }

  revert(host: Host, part: Part, snapshotOf: Host = host): void {
    copy(this.#snapshotOf(snapshotOf, part), this.#pathOf(host, part), excluded(host, part));
  }

  /** The log loses this write and the rest of its file. Returns false if the write came with a full copy instead. */
  loseTail(host: Host, id: number): boolean {
    const data = this.#kind === 'store' ? this.#pathOf(host, 'member') : this.#dataOf(host);
    const [, file, offset] = /^(.+?):(\d+):/.exec(grep('-bF', markOf(id), join(data, LOGS[this.#kind]))) ?? [];
    if (file === undefined) return false;
    const { size } = statSync(file);
    truncateSync(file, Number(offset));
    // The other logs are allocated in advance.
    if (this.#kind !== 'redis') truncateSync(file, size);
    return true;
  }

  /** The writes in a database's `data`, or in a member's directories, including those that were set aside. */
  writesInFiles(host: Host): ReadonlySet<number> {
    return new Set(grep('-hE', String.raw`\[write [0-9]+\]`, this.#dataOf(host)).match(/\d+/g)?.map(Number));
  }

  #dataOf(host: Host): string {
    return this.#kind === 'store' ? this.#pathOf(host, 'system') : join(this.#pathOf(host, 'database'), 'data');
  }

  #pathOf(host: Host, part: Part): string {
    return part === 'database' ? this.#machines.diskOf(host) : this.#machines.path(host, part === 'member' ? host : '');
  }

  #deviceOf(host: Host, part: Part): string {
    return this.#machines.path('volumes', `${host}-${part}`);
  }

  #snapshotOf(host: Host, part: Part): string {
    return this.#machines.path('snapshots', `${host}-${part}`);
  }
}

const excluded = (host: Host, part: Part): readonly string[] => (part === 'agent' ? [`--exclude=/${host}`] : []);

function copy(from: string, to: string, flags: readonly string[]): void {
  const words = ['-a', '--inplace', '--delete', '--mkpath', '--no-specials', '--modify-window=-1', ...flags, `${from}/`, to];
  const { status, stderr, error } = spawnSync('rsync', words);
  if (status !== 0 && status !== FILE_VANISHED) throw new Error(`rsync cannot copy ${from}: ${error ?? stderr}`);
}
