// Carries a self-healing member from one attempt to the next within its process. The decisions are in the store's cluster/self-heal.
import { backOffMs, deferred, type Millis } from '@reknit/base';
import type { HttpHandler } from '@reknit/grpc';
import type { BoundGrpcServer, SecureSocket } from '@reknit/grpc/node';
import type { Runtime } from '@reknit/runtime';
import { type MemberOptions, mayHeal, prepareDirectory, StartError } from '@reknit/store';
import { configuredMembers } from './bootstrap.js';
import { createClientServer } from './client-listeners.js';
import type { MemberSettings } from './flags/settings.js';

/** A disk that keeps damaging its data must not keep the others busy with copies. */
const BETWEEN_ATTEMPTS = { first: 100, max: 300_000 };
/** An attempt that lasts this long ends the back-off. */
const SETTLED_AFTER: Millis = 3_600_000;

export class SelfHealing {
  readonly #onWaiting: (why: string) => void;
  /** It is set from a failure until the directory has been prepared again. */
  #failure: StartError | undefined;
  #isDue = false;
  #failures = 0;
  #preparedAt: Millis = Number.NEGATIVE_INFINITY;
  #why = '';
  #probes: Promise<BoundGrpcServer> | undefined;
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(onWaiting: (why: string) => void = () => undefined) {
    this.#onWaiting = onWaiting;
  }

  get followsFailure(): boolean {
    return this.#failure !== undefined;
  }

  /** Takes what has ended an attempt. A failure of the preparation itself is final. */
  offer(error: unknown): void {
    if (this.followsFailure || !(error instanceof StartError) || !mayHeal(error)) return;
    this.#failure = error;
    this.#isDue = true;
  }

  /** Returns true once for each failure that another attempt may heal. The host begins that when all writes have ended. */
  triesAgain(): boolean {
    const isDue = this.#isDue && !this.#isStopped;
    this.#isDue = false;
    return isDue;
  }

  /** Resolves to the options for the store. Rejects with StartError, and with another error after `stop`. */
  async prepare(
    runtime: Runtime,
    options: MemberOptions,
    settings: MemberSettings,
    secure: SecureSocket | undefined,
  ): Promise<MemberOptions> {
    const [{ clock, log }, failure, members] = [runtime, this.#failure, configuredMembers(settings)];
    const prepared = deferred<MemberOptions>();
    const waiting = (why: string): void => {
      this.#why = why;
      this.#probes ??= serveProbes(settings, secure, () => this.#why);
      this.#onWaiting(why);
    };
    const done = (outcome: MemberOptions | StartError): void =>
      outcome instanceof StartError ? prepared.reject(outcome) : prepared.resolve(outcome);
    if (clock.now() - this.#preparedAt > SETTLED_AFTER) this.#failures = 0;
    const pause = failure === undefined ? 0 : backOffMs(BETWEEN_ATTEMPTS, this.#failures++);
    if (failure !== undefined) {
      // The hint is for a person, who has nothing to do here.
      const cause = failure.message.slice(0, -`; ${failure.hint}`.length);
      log.log('warn', 'the member cannot continue as it is, and tries to heal itself', {
        code: failure.code,
        cause,
        pauseMs: pause,
      });
      waiting(cause);
    }
    const { backup } = settings;
    const checkFounding =
      backup &&
      ((checked: (whyNot: string | undefined) => void): void => {
        // Most starts do without the code of the backup.
        import('./founding-check.js')
          .then(({ whyBackupForbidsFounding }) => whyBackupForbidsFounding(backup))
          .then(checked)
          .catch(prepared.reject);
      });
    let giveUp: (() => void) | undefined;
    const timer = clock.after(pause, () => {
      giveUp = prepareDirectory(runtime, options, { members, failure, checkFounding, waiting, done });
    });
    this.#cancel = () => {
      timer.cancel();
      giveUp?.();
      prepared.reject(new Error('the member was stopped'));
    };
    if (this.#isStopped) this.#cancel();
    const result = await prepared.promise;
    this.#failure = undefined;
    this.#preparedAt = clock.now();
    return result;
  }

  /** Frees the metrics URLs. */
  async closeProbes(): Promise<void> {
    const probes = this.#probes;
    this.#probes = undefined;
    await (await probes)?.close(0);
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancel?.();
    return this.closeProbes();
  }
}

/** A member without a store is alive and not ready. Its client URLs stay closed, so that clients turn to another member at once. */
async function serveProbes(
  { listeners }: MemberSettings,
  secure: SecureSocket | undefined,
  why: () => string,
): Promise<BoundGrpcServer> {
  const http: HttpHandler = ({ path }, respond) => {
    const answer = (status: number, body: string, type = 'text/plain; charset=utf-8'): void =>
      respond({ status, headers: { 'content-type': type }, body });
    const [route] = path.split('?');
    if (route === '/livez') answer(200, 'ok\n');
    else if (route === '/metrics') answer(200, '# TYPE etcd_server_has_leader gauge\netcd_server_has_leader 0\n');
    else if (route === '/health') answer(503, JSON.stringify({ health: 'false', reason: why() }), 'application/json');
    else answer(503, `[-]self_heal failed: ${why()}\n`);
  };
  const settings = { clientUrls: [], metricsUrls: listeners.metricsUrls };
  const server = createClientServer({ settings, secure, http, services: new Map(), receiveBytesMax: 1024 });
  // The ports were just checked. If one is taken after all, the member reports that when it listens there itself.
  await server.listen().catch(() => undefined);
  return server;
}
