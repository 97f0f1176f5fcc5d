// Collects the facts for the conditions of the machine: its disks, the certificates that its services serve, and kills for memory.
// An agent samples on one timer, and `reknit watch --once` takes a single sample. A service is surveyed when it starts, and ever
// more rarely after that. In between, a sample does not touch it unless it serves TLS.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Millis, messageOf } from '@reknit/base';
import { type Mount, readMounts } from '@reknit/linux';
import type { MachineReport } from '@reknit/model';
import { type Runtime, type Timer, untilMultiple } from '@reknit/runtime';
import { readSockets, type TcpSocket } from '../descriptors.js';
import { CertificateCheck } from './certificate-check.js';
import { DiskCheck } from './disk-check.js';
import { MemoryCheck } from './memory-check.js';
import { type MachineService, survey } from './survey.js';
import { findTlsTargets, hasSites } from './tls-targets.js';
import { type DiskUser, isLocalDisk } from './used-disks.js';

const SAMPLE_EVERY_MS: Millis = 5000;
/** The pause between two surveys is twice the age of the process, within these limits. */
const SURVEY_EVERY_MS = { min: 4000, max: 15 * 60_000 };
/** A server that replaces its workers all the time is not reloaded each time, so new ones count ever less until it is calm. */
const AFTER_NEW_WORKERS_MS = { min: 4000, max: 10 * 60_000, calm: 60_000 };
/** A service listens by then, and the agent has found the services that were running before it. */
const START_MS: Millis = 30_000;
/** A report goes to every host each second. */
const CERTIFICATES_MAX = 32;
const PATHS_MAX = 256;
/** systemd, its journal and Docker keep their files here. */
const OWNERS_PATHS = ['/var', '/var/log', '/var/lib', '/run', '/tmp'];

export interface MachineSettings {
  /** Whether a listener may be asked for its certificate. */
  readonly shakesHands: boolean;
  /** It gets the name of a mount or of a certificate. */
  isIgnored(name: string): boolean;
}

export interface MachineChecksOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'log'>;
  readonly services: () => readonly MachineService[];
  readonly settings: () => MachineSettings;
  /** Where the agent and its members keep their data. */
  readonly agentPaths?: readonly string[] | undefined;
  /** The disks of systemd and Docker count even if none of their services runs. */
  readonly hasOwner?: boolean | undefined;
}

interface Followed {
  service: MachineService;
  readonly certificates: CertificateCheck;
  surveyAt: Millis;
  user?: DiskUser;
  /** Its processes, if new ones may mean a reload. */
  workers?: { known: ReadonlySet<number>; seenAt: Millis; pauseMs: Millis } | undefined;
  mayHaveLoaded: boolean;
}

/** What the surveys of one sample share. */
interface Round {
  readonly mounts: readonly Mount[];
  readonly socketsOf: (pid?: number) => Promise<readonly TcpSocket[]>;
}

export class MachineChecks {
  readonly disks: DiskCheck;
  readonly #options: MachineChecksOptions;
  readonly #memory: MemoryCheck;
  readonly #beganAt: Millis;
  #bySubject: ReadonlyMap<string, Followed> = new Map();
  #lastSampleAt: Millis = Number.NEGATIVE_INFINITY;
  /** What the choice of disks rests on. */
  #basis = { devices: '', table: '', isCurrent: false, shakesHands: true };
  #timer: Timer | undefined;
  #hasEnded = false;

  constructor(options: MachineChecksOptions) {
    const { clock } = options.runtime;
    this.#options = options;
    this.disks = new DiskCheck(clock);
    this.#memory = new MemoryCheck(clock);
    this.#beganAt = clock.now();
  }

  start(): void {
    const { clock, log } = this.#options.runtime;
    void this.sample()
      .catch((error: unknown) => log.log('warn', `cannot check the disks, certificates and memory: ${messageOf(error)}`))
      .then(() => {
        if (!this.#hasEnded) this.#timer = clock.after(untilMultiple(clock, SAMPLE_EVERY_MS), () => this.start());
      });
  }

  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
  }

  async sample(): Promise<void> {
    const { runtime, services, settings } = this.#options;
    const [all, mounts, { shakesHands }] = [services(), readMounts(), settings()];
    const tables = new Map<number | undefined, Promise<readonly TcpSocket[]>>();
    const round = { mounts, socketsOf: (pid?: number) => tables.getOrInsertComputed(pid, readSockets) };
    this.#follow(all, mounts, shakesHands);
    this.#memory.sample(all);
    for (const followed of this.#bySubject.values()) {
      if (runtime.clock.now() >= followed.surveyAt) await this.#survey(followed, round);
      // The old workers still accept for a moment after the new ones have started, so the survey waits for the next sample.
      else this.#lookForReload(followed);
    }
    if (!this.#basis.isCurrent) this.#chooseDisks(mounts);
    await Promise.all([this.disks.sample(), ...this.#bySubject.values().map((each) => this.#sampleCertificates(each))]);
    this.#lastSampleAt = runtime.clock.now();
  }

  /** Whoever has just freed space need not wait for the next sample. */
  async refresh(): Promise<void> {
    if (this.disks.isInTrouble) await this.disks.recheck();
  }

  report(): MachineReport {
    const { isIgnored } = this.#options.settings();
    const served = [...this.#bySubject.values()].flatMap(({ service, certificates }) => certificates.report(service));
    return {
      disks: this.disks.report().filter(({ name }) => !isIgnored(name)),
      certificates: served
        .filter(({ name }) => !isIgnored(name))
        .sort((a, b) => a.leftMs - b.leftMs)
        .slice(0, CERTIFICATES_MAX),
      kills: this.#memory.report(),
      ...(this.#lastSampleAt < this.#beganAt + START_MS && { isPending: true }),
    };
  }

  #follow(services: readonly MachineService[], mounts: readonly Mount[], shakesHands: boolean): void {
    const disks = mounts.filter((mount) => (mount.type !== 'overlay' || mount.path === '/') && isLocalDisk(mount, mounts));
    const table = disks.map(({ device, path, readOnlyBy }) => `${device} ${path} ${readOnlyBy}`).join();
    // Each login and each start of a unit mounts something in /run.
    const devices = disks.flatMap(({ device, path }) => (path.startsWith('/run/') ? [] : device)).join();
    const isOutdated = devices !== this.#basis.devices || shakesHands !== this.#basis.shakesHands;
    const isCurrent = this.#basis.isCurrent && table === this.#basis.table && services.length === this.#bySubject.size;
    this.#basis = { devices, table, isCurrent, shakesHands };
    const followed = services.map((service): Followed => {
      const known = this.#bySubject.get(service.subject);
      if (known === undefined)
        return { service, certificates: new CertificateCheck(this.#options.runtime.clock), surveyAt: 0, mayHaveLoaded: true };
      const isNewRun = known.service.run !== service.run;
      return Object.assign(known, { service }, (isNewRun || isOutdated) && { surveyAt: 0 }, isNewRun && { mayHaveLoaded: true });
    });
    this.#bySubject = new Map(followed.map((each) => [each.service.subject, each]));
  }

  async #survey(followed: Followed, round: Round): Promise<void> {
    const { service, certificates, user } = followed;
    const found = await survey(service, round.mounts);
    const now = this.#options.runtime.clock.now();
    certificates.isAbsent = found === undefined;
    followed.surveyAt = now + Math.min(SURVEY_EVERY_MS.max, Math.max(SURVEY_EVERY_MS.min, 2 * (found?.ageMs ?? START_MS)));
    if (found === undefined) return;
    const { cwd, mounts, pids, ageMs } = found;
    // A file that it opens only now and then is seldom seen.
    const paths = [...new Set([...found.paths, ...(user?.paths ?? [])])].slice(0, PATHS_MAX);
    followed.user = { component: service.component, isContainer: service.isContainer, cwd, paths, mounts };
    this.#basis.isCurrent = false;
    this.#memory.noteSurvey(service, found);
    const { shakesHands } = this.#basis;
    const targets = shakesHands ? await findTlsTargets(service, found, round) : [];
    if (targets.length === 0 && shakesHands && ageMs < START_MS) certificates.isAbsent = certificates.hasTargets;
    else {
      certificates.follow(targets, mounts ?? round.mounts, followed.mayHaveLoaded);
      followed.mayHaveLoaded = false;
    }
    const isFollowed = certificates.hasTargets || (shakesHands && hasSites(found));
    const workers = { seenAt: 0, pauseMs: AFTER_NEW_WORKERS_MS.min, ...followed.workers, known: new Set(pids) };
    followed.workers = isFollowed ? workers : undefined;
    await nextTurn();
  }

  #lookForReload(followed: Followed): void {
    const { workers, service, certificates } = followed;
    const isProbed = service.probes.some((probe) => probe.kind === 'http' && probe.url.startsWith('https:'));
    if (workers === undefined && !isProbed) return;
    const [now, pids] = [this.#options.runtime.clock.now(), service.pids()];
    if (pids.length === 0) certificates.isAbsent = true;
    else if (certificates.isAbsent) followed.surveyAt = now;
    if (workers === undefined || pids.every((pid) => workers.known.has(pid))) return;
    if (now - workers.seenAt > AFTER_NEW_WORKERS_MS.calm) workers.pauseMs = AFTER_NEW_WORKERS_MS.min;
    Object.assign(workers, { known: new Set(pids), seenAt: now });
    if (followed.mayHaveLoaded && followed.surveyAt <= now + workers.pauseMs) return;
    followed.mayHaveLoaded = true;
    followed.surveyAt = Math.min(followed.surveyAt, now + workers.pauseMs);
    workers.pauseMs = Math.min(AFTER_NEW_WORKERS_MS.max, 1.5 * workers.pauseMs);
  }

  async #sampleCertificates({ certificates, workers }: Followed): Promise<void> {
    if ((await certificates.sample()) && workers !== undefined) workers.pauseMs = AFTER_NEW_WORKERS_MS.min;
  }

  #chooseDisks(mounts: readonly Mount[]): void {
    const followed = [...this.#bySubject.values()];
    const hasOwner = this.#options.hasOwner ?? followed.some(({ service }) => service.unit !== undefined || service.isContainer);
    const { agentPaths = [] } = this.#options;
    const own = [
      { cwd: '/', mounts: undefined, paths: hasOwner ? OWNERS_PATHS : [] },
      ...agentPaths.map((cwd) => ({ cwd, mounts: undefined, paths: [], isAgent: true })),
    ];
    this.disks.choose([...own, ...followed.flatMap(({ user }) => user ?? [])], mounts);
    this.#basis.isCurrent = true;
  }
}
