// One instance on this machine: its declaration, its files, and the programs for its data.
import { resolve } from 'node:path';
import type { ReplicatedInstance } from '@reknit/databases';
import { DataVolume, type LinkedData, requireOwnLinks, scratchOf } from '@reknit/databases';
import type { Launch } from '@reknit/launch';
import { guardedFs as fs, listDirectory, readText } from '@reknit/linux/guarded-fs';
import type { Call } from '@reknit/model';
import { majorOf, removeStaleLock, requireStopped } from './data-directory.js';
import type { PostgresSettings } from './fields.js';
import { Layout } from './layout.js';
import { passwordOf, REPLICATION_USER, SUPERUSER, type User } from './names.js';
import { handOverData } from './ownership.js';
import { endLeftovers, findBinaries, Tools } from './tools.js';

export class Site {
  readonly instance: ReplicatedInstance<PostgresSettings>;
  readonly layout: Layout;
  readonly volume: DataVolume;
  /** Its driver was closed, so a call that is still under way has an outdated declaration. */
  isClosed = false;
  readonly #bin: string | undefined;
  #handingOver: Promise<void> | undefined;

  constructor(instance: ReplicatedInstance<PostgresSettings>) {
    const { data, bin } = instance.settings;
    const options = instance.launch();
    this.instance = instance;
    this.layout = new Layout(data, options, (path) => scratchOf(instance, path));
    this.volume = new DataVolume(resolve(options.cwd, data));
    this.#bin = bin === undefined ? undefined : resolve(options.cwd, bin);
  }

  /** The env files are read each time, so that a corrected password needs no restart of the agent. */
  password(user: User): string {
    return passwordOf(this.instance.launch().env, user);
  }

  /** @param major by default that of the data */
  tools(call: Call, major: number | 'any' = majorOf(this.layout.data)): Tools {
    return new Tools(findBinaries(this.#bin, major === 'any' ? undefined : major, this.layout.ids), this.layout, call);
  }

  /** Gives stopped data to the declared user, if that has changed. That may outlast a call, and ends with this declaration. */
  handOver(): Promise<void> {
    const isClosed = (): boolean => this.isClosed;
    const signal = {
      get aborted(): boolean {
        return isClosed();
      },
    };
    this.#handingOver ??= handOverData(this.layout, this.instance.settings.backup, signal).finally(() => {
      this.#handingOver = undefined;
    });
    return this.#handingOver;
  }

  /** It comes before all work on stopped data. Afterwards no other process uses them. */
  async claim(): Promise<void> {
    const { layout } = this;
    requireAccess(layout, this.instance.launch());
    await this.handOver();
    layout.requireOwner();
    await endLeftovers(layout);
    requireStopped(layout);
    if (this.instance.peers.length === 1) requireOwnLinks(linkedData(layout));
    if (fs.existsSync(layout.inData('recovery.signal')))
      throw new Error(
        `${layout.data} holds an unfinished restore (recovery.signal), whose target a standby would ignore: finish it with pg_ctl and stop that server, or move the directory away`,
      );
    removeStaleLock(layout);
    layout.makeDirectory(layout.own);
  }
}

/** Only an only copy is checked, because the instances of one machine share a tablespace anyway (tablespaces.ts). */
const linkedData = (layout: Layout): LinkedData => ({
  data: layout.data,
  names: ['pg_wal', ...listDirectory(layout.inData('pg_tblspc')).map((name) => `pg_tblspc/${name}`)],
  former: /"-D" "(\/[^"]+)"/.exec(readText(layout.inData('postmaster.opts')))?.[1],
  program: /^post(gres|master)$/,
});

/** What depends on the data is left to the agent, so that one bad directory does not keep the other instances from starting. */
export function requireRunnable({ data, bin }: PostgresSettings, options: Launch['options']): void {
  requireAccess(new Layout(data, options), options);
  findBinaries(bin === undefined ? undefined : resolve(options.cwd, bin), undefined, options.ids);
}

function requireAccess(layout: Layout, { env }: Launch['options']): void {
  if (layout.uid === 0) throw new Error('PostgreSQL cannot run as root: add  user: postgres  to the component');
  passwordOf(env, SUPERUSER);
  passwordOf(env, REPLICATION_USER);
  layout.requireReachable();
}
