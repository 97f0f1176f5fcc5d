// Counts the processes of each service that the kernel kills for memory. While the machine's own count stands still, no cgroup is read.
import { statSync } from 'node:fs';
import { attempt, type Millis } from '@reknit/base';
import { cgroupOf, isBelow, readText } from '@reknit/linux';
import { KILL_KEPT_MS, KILL_LASTS_MS, KILLS_MAX, type MemoryKills } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import type { MachineService, Survey } from './survey.js';

interface Counted {
  readonly component: string;
  readonly cgroup: string;
  /** A restart may make a new cgroup at the same path. */
  readonly inode: number;
  count: number;
  readonly undated: number;
}

const killsIn = (text: string): number | undefined => {
  const count = /^oom_kill (\d+)/m.exec(text)?.[1];
  return count === undefined ? undefined : Number(count);
};

const killsOf = (cgroup: string): number | undefined =>
  killsIn(readText(`${cgroup}/memory.events`) || readText(`${cgroup}/memory.oom_control`));

function limitOf(cgroup: string): number | undefined {
  const limit = Number.parseInt(readText(`${cgroup}/memory.max`) || readText(`${cgroup}/memory.limit_in_bytes`), 10);
  return Number.isSafeInteger(limit) ? limit : undefined;
}

const memoryCgroupOf = (pid: number): string | undefined => cgroupOf(pid, 'memory') ?? cgroupOf(pid);

export class MemoryCheck {
  readonly #clock: Clock;
  readonly #bySubject: Map<string, Counted> = new Map();
  readonly #byComponent: Map<string, { readonly times: readonly Millis[]; readonly limitBytes: number | undefined }> = new Map();
  #ofMachine: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Only a cgroup of its own counts the kills of this service alone. */
  noteSurvey({ subject, component }: MachineService, { pids, ageMs }: Survey): void {
    const cgroup = memoryCgroupOf(pids[0]!);
    const [inode, count] = cgroup === undefined ? [] : [attempt(() => statSync(cgroup).ino), killsOf(cgroup)];
    if (cgroup === undefined || inode === undefined || count === undefined) return;
    if (this.#bySubject.values().some((each) => each.cgroup === cgroup && each.inode === inode)) return;
    if (isBelow(memoryCgroupOf(process.pid) ?? '/', cgroup) || isBelow(memoryCgroupOf(1) ?? '/', cgroup)) return;
    const isRecent = ageMs < KILL_LASTS_MS;
    const counted = { component, cgroup, inode, count, undated: isRecent ? 0 : count };
    this.#bySubject.set(subject, counted);
    if (isRecent) this.#note(counted, count, this.#clock.now() - ageMs / 2);
  }

  sample(services: readonly MachineService[]): void {
    const now = this.#clock.now();
    for (const subject of this.#bySubject.keys())
      if (services.every((each) => each.subject !== subject)) this.#bySubject.delete(subject);
    for (const [component, { times }] of this.#byComponent)
      if (now - times[0]! > KILL_KEPT_MS || services.every((each) => each.component !== component))
        this.#byComponent.delete(component);
    if (this.#bySubject.size === 0) return;
    const ofMachine = killsIn(readText('/proc/vmstat'));
    if (ofMachine !== undefined && ofMachine === this.#ofMachine) return;
    this.#ofMachine = ofMachine;
    for (const counted of this.#bySubject.values()) {
      const isSame = attempt(() => statSync(counted.cgroup).ino) === counted.inode;
      const count = (isSame ? killsOf(counted.cgroup) : undefined) ?? counted.count;
      this.#note(counted, count - counted.count, now);
      counted.count = count;
    }
  }

  report(): readonly MemoryKills[] {
    const now = this.#clock.now();
    const earlier = [...this.#bySubject.values()].filter(({ undated }) => undated > 0);
    return [...new Set([...this.#byComponent.keys(), ...earlier.map(({ component }) => component)])].map((component) => {
      const { times = [], limitBytes } = this.#byComponent.get(component) ?? {};
      const undated = earlier.reduce((sum, each) => sum + (each.component === component ? each.undated : 0), 0);
      return { component, agoMs: times.map((at) => Math.round(now - at)), limitBytes, ...(undated > 0 && { undated }) };
    });
  }

  #note({ component, cgroup }: Counted, count: number, at: Millis): void {
    if (count <= 0) return;
    const added = Array.from({ length: Math.min(count, KILLS_MAX) }, () => at);
    const times = [...added, ...(this.#byComponent.get(component)?.times ?? [])].sort((a, b) => b - a).slice(0, KILLS_MAX);
    this.#byComponent.set(component, { times, limitBytes: limitOf(cgroup) });
  }
}
