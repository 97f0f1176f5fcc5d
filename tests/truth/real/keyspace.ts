// The checker's own client of the sharded keyspace, which also fills the disk of a single host.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Hosts } from '@reknit/drill/rig';
import { type Data, DECLARED, KEYSPACE } from '../world.js';
import { disarm, eventually, keysOf, put } from './requests.js';
import type { Answer, TruthSite } from './site.js';

const FLOOD = { value: 'x'.repeat(1e6), pauseMs: 80, timeoutMs: 10_000 };

export class KeyspaceData {
  readonly #site: TruthSite;
  readonly #hosts: Hosts;
  #isMounted = false;
  #hasFirstWrite = false;
  #sizeMb = 300;

  constructor(site: TruthSite, hosts: Hosts) {
    this.#site = site;
    this.#hosts = hosts;
  }

  /** Gives the host a small disk before its first start. It needs root. */
  mount(): void {
    mkdirSync(this.#site.path('a'));
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${this.#sizeMb}m,mode=700`, 'tmpfs', this.#site.path('a')]);
    this.#isMounted = true;
  }

  unmount(): void {
    if (this.#isMounted) spawnSync('umount', ['--lazy', this.#site.path('a')]);
  }

  async look(): Promise<{ readonly answers: readonly Answer[]; readonly data: Data }> {
    const signal = AbortSignal.timeout(DECLARED.probe.timeoutMs);
    for (const url of this.#site.keyspaceUrls) {
      const writes = await put(url, this.#hasFirstWrite ? 'last' : 'first', signal).then(Boolean, () => false);
      this.#hasFirstWrite ||= writes;
      const keys = await keysOf(url, { key: 'first' }, signal).catch(() => undefined);
      if (keys !== undefined)
        return { answers: [], data: { serves: writes ? 'writes' : 'reads', copies: keys.map(() => KEYSPACE) } };
    }
    return { answers: [], data: { serves: 'nothing', copies: [KEYSPACE] } };
  }

  async fill(): Promise<void> {
    const write = (key: string) => put(this.#site.keyspaceUrls[0]!, key, AbortSignal.timeout(FLOOD.timeoutMs), FLOOD.value);
    for (let at = 0; await write(`filler/${this.#sizeMb}/${at}`).then(Boolean, () => false); at++) await sleep(FLOOD.pauseMs);
  }

  /** The operator grows the disk and disarms the alarms, as the runbook says. The judge sees whether that helped. */
  async makeRoom(): Promise<void> {
    this.#sizeMb += 300;
    execFileSync('mount', ['-o', `remount,size=${this.#sizeMb}m`, this.#site.path('a')]);
    await this.#hosts.run('a', ['keyspace', 'disarm', KEYSPACE]);
    await eventually('the member', (signal) => disarm(this.#site.clientUrl('a'), signal)).catch(() => undefined);
  }
}
