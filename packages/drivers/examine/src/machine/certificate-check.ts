// Follows the certificates that one service serves. A handshake is rare while all is well. It is repeated soon after whatever may load
// another certificate: a start, new worker processes, or a change of a certificate's file.
import { X509Certificate } from 'node:crypto';
import { attempt, type Millis } from '@reknit/base';
import { askCertificate, type Certificate, certificateIn, type Mount, onMountOf, probedCertificate } from '@reknit/linux';
import { guardedFs as fs } from '@reknit/linux/guarded-fs';
import { certificateWarningMs, type ServedCertificate } from '@reknit/model';
import type { Clock } from '@reknit/runtime';
import { type MachineService, readSmallFile } from './survey.js';
import type { TlsTarget } from './tls-targets.js';

const WELL_EVERY_MS: Millis = 15 * 60_000;
/** After news, such as a warning or a changed file, the pause is a quarter of the time since then. */
const AFTER_NEWS = { msMin: 10_000, share: 0.25, msMaxInTrouble: 5 * 60_000 };
const FILES_EVERY_MS: Millis = 15_000;
const FILES_MAX = 16;
const AT_ONCE = 8;

interface Followed {
  readonly target: TlsTarget;
  shown?: Certificate | undefined;
  newerFile?: string | undefined;
  /** The size and the time of each of its files. */
  stamp?: string | undefined;
  /** It is absent while nothing has happened. */
  newsAt?: Millis | undefined;
  dueAt: Millis;
}

const keyOf = ({ host, port, serverName = '' }: TlsTarget): string => `${host} ${port} ${serverName}`;
const addressOf = ({ host, port }: TlsTarget): string => `${host.includes(':') ? `[${host}]` : host}:${port}`;

export class CertificateCheck {
  /** The service has no process. What it has served last is kept, so that a restart ends no warning. */
  isAbsent = false;
  readonly #clock: Clock;
  #byKey: ReadonlyMap<string, Followed> = new Map();
  #mounts: readonly Mount[] = [];
  #filesAt: Millis = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get hasTargets(): boolean {
    return this.#byKey.size > 0;
  }

  /** @param mayHaveLoaded it has been started or reloaded since the last time */
  follow(targets: readonly TlsTarget[], mounts: readonly Mount[], mayHaveLoaded: boolean): void {
    this.#mounts = mounts;
    const followed = targets.map((target) => ({
      dueAt: 0,
      ...this.#byKey.get(keyOf(target)),
      target,
      ...(mayHaveLoaded && { dueAt: 0 }),
    }));
    this.#byKey = new Map(followed.map((each) => [keyOf(each.target), each]));
  }

  /** Makes the handshakes that are due. Returns true if one has shown another certificate than before. */
  async sample(): Promise<boolean> {
    if (this.isAbsent || !this.hasTargets) return false;
    await this.#lookAtFiles();
    const due = [...this.#byKey.values()].filter(({ dueAt }) => dueAt <= this.#clock.now());
    let hasChanged = false;
    while (due.length > 0) {
      const outcomes = await Promise.all(due.splice(0, AT_ONCE).map((each) => this.#shakeHands(each)));
      hasChanged ||= outcomes.includes('changed');
      // A server that hangs would cost a timeout for each of its sites.
      if (outcomes.every((each) => each === 'failed')) for (const each of due.splice(0)) this.#plan(each);
    }
    return hasChanged;
  }

  report({ component, unit, probes }: MachineService): readonly ServedCertificate[] {
    if (!this.hasTargets && probes.length === 0) return [];
    const describe = ({ names, startsAt, endsAt }: Certificate, address: string): ServedCertificate => ({
      ...{ component, unit, address, name: names[0] ?? address, endsAt },
      ...{ leftMs: Math.round(endsAt - this.#clock.wall()), lifeMs: endsAt - startsAt },
      ...(this.isAbsent && { isAbsent: true }),
    });
    const own = [...this.#byKey.values()].flatMap(({ target, shown, newerFile }) =>
      shown === undefined ? [] : { ...describe(shown, addressOf(target)), newerFile },
    );
    const probed = probes.flatMap((probe) => {
      const shown = probe.kind === 'http' ? probedCertificate(probe.url, probe.tls?.serverName) : undefined;
      if (probe.kind !== 'http' || shown === undefined) return [];
      return { ...describe(shown, new URL(probe.url).host), ...(probe.tls?.insecure && { isTolerated: true }) };
    });
    return [...own, ...probed.filter(({ name, endsAt }) => own.every((each) => each.name !== name || each.endsAt !== endsAt))];
  }

  async #lookAtFiles(): Promise<void> {
    const now = this.#clock.now();
    if (now < this.#filesAt) return;
    this.#filesAt = now + FILES_EVERY_MS;
    const endOf = ({ shown }: Followed): number => shown?.endsAt ?? 0;
    const stored = [...this.#byKey.values()].filter(({ target }) => target.files.length > 0);
    for (const followed of stored.sort((a, b) => endOf(a) - endOf(b)).slice(0, FILES_MAX)) {
      const stats = await Promise.all(followed.target.files.map((path) => onMountOf(path, this.#mounts, fs.promises.stat)));
      const stamp = stats.map((each) => `${each?.ino} ${each?.size} ${each?.mtimeMs}`).join();
      if (stamp !== (followed.stamp ?? stamp)) Object.assign(followed, { newsAt: now, dueAt: now });
      followed.stamp = stamp;
    }
  }

  async #shakeHands(followed: Followed): Promise<'same' | 'changed' | 'failed'> {
    const { target, shown: before } = followed;
    const first = await askCertificate(target);
    // Both loopback addresses go by one name in the table of sockets.
    const shown = first === 'refused' && target.host === '127.0.0.1' ? await askCertificate({ ...target, host: '::1' }) : first;
    if (typeof shown === 'object') Object.assign(followed, { shown, newerFile: await this.#findSuccessor(target, shown) });
    // A server may listen before it answers, and what does not speak TLS is soon left alone.
    if (typeof shown !== 'object' || this.#isInTrouble(shown)) followed.newsAt ??= this.#clock.now();
    else if (shown.endsAt !== before?.endsAt) followed.newsAt = undefined;
    this.#plan(followed);
    return typeof shown !== 'object' ? 'failed' : shown.endsAt === before?.endsAt ? 'same' : 'changed';
  }

  #isInTrouble({ startsAt, endsAt }: Certificate): boolean {
    return endsAt - this.#clock.wall() <= certificateWarningMs(endsAt - startsAt);
  }

  /** It looks again when the warning or the outage would begin, because a server may have renewed the certificate by itself. */
  #plan(followed: Followed): void {
    const [now, { shown, newsAt = Number.NEGATIVE_INFINITY }] = [this.#clock.now(), followed];
    const msMax = shown !== undefined && this.#isInTrouble(shown) ? AFTER_NEWS.msMaxInTrouble : WELL_EVERY_MS;
    const pauseMs = Math.min(msMax, Math.max(AFTER_NEWS.msMin, AFTER_NEWS.share * (now - newsAt)));
    const turns = shown === undefined ? [] : [shown.endsAt - certificateWarningMs(shown.endsAt - shown.startsAt), shown.endsAt];
    followed.dueAt = now + Math.min(pauseMs, ...turns.map((at) => at - this.#clock.wall()).filter((ms) => ms > 0));
  }

  async #findSuccessor({ files }: TlsTarget, shown: Certificate): Promise<string | undefined> {
    for (const path of this.#isInTrouble(shown) ? files : []) {
      const text = (await readSmallFile(path, this.#mounts)) ?? '';
      const stored = attempt(() => certificateIn(new X509Certificate(text)));
      const isSuccessor = stored !== undefined && stored.endsAt > Math.max(shown.endsAt, this.#clock.wall());
      if (isSuccessor && stored.names.some((name) => shown.names.includes(name))) return path;
    }
    return undefined;
  }
}
