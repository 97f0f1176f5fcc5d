// Asks one database with the login of a probe. Only a server that does not answer fails the probe. Whatever it does answer, a refused
// password or a broken replication, is an impairment: it is shown and paged, and no repair follows from it.
//
// Each question has a connection of its own. That proves that clients can log in, and a smart shutdown of PostgreSQL would wait for a
// lasting one.
import { createRedactor, type Millis, messageOf, printable } from '@reknit/base';
import { cleaned, joined, type Message, type Said, say } from '@reknit/base/codes';
import { textFrom } from '@reknit/config';
import { ClientUnavailable } from '@reknit/databases';
import type { Login, ProbeAnswer } from '@reknit/diagnosis';
import type { DatabaseActivity } from '@reknit/diagnosis/causes';
import { answerTimeout, askTcp, endpointOf, REFUSED, serverAt, timedOut, tlsOptions } from '@reknit/linux';
import { guardedFs } from '@reknit/linux/guarded-fs';
import type { Access, LoginClient, LoginFailure, LoginSession } from './contract.js';
import { troublesOf } from './judge-server.js';

/** A session that hangs takes one of the server's connections. Beyond this many, the pause before the next one doubles. */
const WAITING_MAX = 2;
const PAUSE_MS_MIN: Millis = 10_000;
/** A server may lock an account after some wrong passwords, and logs each. */
const DENIED_PAUSE_MS_MAX: Millis = 300_000;
/** The engine asks many times a second during a start, and all callers of a database are examined at once. */
const FRESH_MS: Millis = 500;
const ERROR_CHARACTERS_MAX = 200;

const BY_SYSTEM: readonly (readonly [RegExp, LoginFailure])[] = [
  [/\b(?:ECONNREFUSED|ENOENT)\b/, 'refused'],
  [/\b(?:ETIMEDOUT|EHOSTUNREACH|ENETUNREACH)\b/, 'unreachable'],
  [/\b(?:ECONNRESET|EPIPE)\b/, 'closed'],
  [/\b(?:EACCES|ENOTFOUND|EAI_AGAIN|EMFILE|ENFILE|EAGAIN|ENOTSOCK)\b/, 'unusable'],
];

const answerOf = (outcome: ProbeAnswer['outcome'], { text, ...coded }: Said): ProbeAnswer => ({
  outcome,
  detail: text,
  ...coded,
});
const impaired = (reason: Said): ProbeAnswer => ({ ...answerOf('good', reason), isImpaired: true });

/** The database's user must not get another secret sent to its server, by putting a link in the place of the file. */
async function readGuarded(path: string): Promise<Buffer> {
  await using file = await guardedFs.promises.open(path);
  return await file.readFile();
}

/** The server or the client has rejected these settings. */
interface Rejection {
  readonly since: Millis;
  readonly retryAt: Millis;
  readonly answer: ProbeAnswer;
}

export class LoginProber {
  readonly #login: Login;
  readonly #client: LoginClient;
  readonly #now: () => Millis;
  /** What is known holds for these settings only. They include the password. */
  #settings = '';
  #rejection: Rejection | undefined;
  #hasAnswered = false;
  #isReadOnly = false;
  #starting: { readonly at: Millis; readonly answer: ProbeAnswer } | undefined;
  #activity: { readonly at: Millis; readonly result: Promise<DatabaseActivity | undefined> } | undefined;
  /** When each open session was begun, the oldest first. */
  readonly #open: Set<{ readonly at: Millis }> = new Set();
  /** When the first session was begun after the last one that has ended. */
  #unansweredSince: Millis | undefined;

  constructor(login: Login, client: LoginClient, now: () => Millis = () => performance.now()) {
    this.#login = login;
    this.#client = client;
    this.#now = now;
  }

  ask(timeoutMs: Millis): Promise<ProbeAnswer> {
    return new Promise((resolve, reject) => {
      let hasRead = false;
      const unusable = (reason: Message | string): Promise<ProbeAnswer> =>
        this.#withoutLogin(impaired(say('login.unusable', { reason })), timeoutMs);
      const timer = answerTimeout(timeoutMs, () =>
        resolve(hasRead ? timedOut('probe.no-answer', timeoutMs) : unusable(say('login.slow-files'))),
      );
      const answer = this.#readAccess()
        .finally(() => (hasRead = true))
        .then(
          (access) => this.#askWith(access, timeoutMs),
          (error: unknown) => unusable(messageOf(error)),
        );
      void answer.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Returns undefined if the login does not get that far. It has no time limit. */
  activity(): Promise<DatabaseActivity | undefined> {
    const at = this.#now();
    if (this.#activity === undefined || at - this.#activity.at > FRESH_MS)
      this.#activity = { at, result: this.#readActivity().catch(() => undefined) };
    return this.#activity.result;
  }

  async #readActivity(): Promise<DatabaseActivity | undefined> {
    const access = await this.#readAccess();
    // Only the probe tries settings that have not worked, so that one pause covers all attempts.
    if (!this.#hasAnswered || this.#rejection !== undefined || this.#isCrowded) return undefined;
    const activity = await this.#inSession(access, (session) => session.activity());
    return activity && { ...activity, server: this.#client.server, ...(this.#isReadOnly && { isReadOnly: true }) };
  }

  /** The files are read each time, so that a new password or certificate counts at once. */
  async #readAccess(): Promise<Access> {
    const { address, user, database, tls } = this.#login;
    const password = this.#login.password && (await textFrom(this.#login.password, process.env, readGuarded));
    const access = { to: endpointOf(address), user, password, database, tls: tls && tlsOptions(`https://${address}`, tls) };
    const settings = JSON.stringify(access);
    if (settings !== this.#settings) [this.#settings, this.#rejection, this.#hasAnswered] = [settings, undefined, false];
    return access;
  }

  get #isCrowded(): boolean {
    const excess = this.#open.size - WAITING_MAX;
    return excess > 0 && this.#now() - [...this.#open].at(-1)!.at < PAUSE_MS_MIN * 2 ** excess;
  }

  async #inSession<Result>(access: Access, work: (session: LoginSession) => Promise<Result>): Promise<Result> {
    const entry = { at: this.#now() };
    this.#open.add(entry);
    this.#unansweredSince ??= entry.at;
    try {
      const session = await this.#client.open(access);
      return await work(session).finally(() => session.close());
    } finally {
      this.#open.delete(entry);
      this.#unansweredSince = undefined;
    }
  }

  async #askWith(access: Access, timeoutMs: Millis): Promise<ProbeAnswer> {
    const now = this.#now();
    if (now < (this.#rejection?.retryAt ?? now)) return await this.#withoutLogin(this.#rejection!.answer, timeoutMs);
    if (this.#starting !== undefined && now - this.#starting.at < FRESH_MS) return this.#starting.answer;
    if (this.#isCrowded) return timedOut('probe.no-answer', Math.round(now - [...this.#open][0]!.at));
    this.#expectGreeting();
    const redact = createRedactor(access.password === undefined ? [] : [['PASSWORD', access.password]]);
    const clean = (text: string): string => printable(redact(text).replace(/\s+/g, ' ')).slice(0, ERROR_CHARACTERS_MAX);
    try {
      const state = await this.#inSession(access, (session) => session.state());
      [this.#rejection, this.#hasAnswered, this.#isReadOnly] = [undefined, true, state.isReadOnly];
      const troubles = troublesOf(state, this.#login).map((each) => cleaned(each, (text) => printable(redact(text))));
      return troubles.length > 0 ? impaired(joined(troubles)) : answerOf('good', say('login.good'));
    } catch (error) {
      if (error instanceof ClientUnavailable) return this.#afterFailure('unusable', clean(error.message));
      const text = `${Object(error).code ?? ''} ${messageOf(error)}`;
      const failure = this.#client.failureOf(error) ?? BY_SYSTEM.find(([pattern]) => pattern.test(text))?.[1] ?? 'incompatible';
      const told = clean(this.#client.describe?.(error) ?? messageOf(error));
      // A server without TLS may leave a handshake unanswered. A plain connection tells that from a host that is gone.
      if (failure === 'unreachable' && access.tls !== undefined && !this.#hasAnswered)
        return await this.#withoutLogin(this.#afterFailure('incompatible', told), timeoutMs);
      return this.#afterFailure(failure, told);
    }
  }

  #afterFailure(failure: LoginFailure, error: string): ProbeAnswer {
    const { user, address, password } = this.#login;
    if (failure === 'refused') return this.#afterRefusal();
    if (failure === 'unreachable') return { outcome: 'silent', detail: error };
    // A server that has never answered may want TLS, or speak another protocol.
    if (failure === 'closed' && this.#hasAnswered) return answerOf('bad', say('login.closed'));
    if (failure === 'unusable') return impaired(say('login.unusable', { reason: error }));
    if (failure === 'denied')
      return this.#reject(say(password ? 'login.denied' : 'login.no-password', { user, error }), DENIED_PAUSE_MS_MAX);
    if (failure === 'closed' || failure === 'incompatible') {
      // MySQL blocks a host after 100 broken handshakes without a login between them. With these pauses that takes centuries.
      const pauseMsMax = serverAt(address).isMysql ? Number.POSITIVE_INFINITY : DENIED_PAUSE_MS_MAX;
      return this.#reject(say('login.incompatible', { error }), pauseMsMax);
    }
    if (failure === 'full') return impaired(say('login.full', { setting: this.#client.limitSetting }));
    const answer = impaired(say(`login.${failure}`, { error }));
    if (failure === 'busy') return answer;
    this.#starting = { at: this.#now(), answer: { ...answer, skipped: 'loading' } };
    return this.#starting.answer;
  }

  /** The next server may accept the settings, and has forgotten the errors of this host. */
  #afterRefusal(): ProbeAnswer {
    this.#rejection = undefined;
    return REFUSED;
  }

  #reject(reason: Said, pauseMsMax: Millis): ProbeAnswer {
    const now = this.#now();
    const since = this.#rejection?.since ?? now;
    const pauseMs = Math.min(pauseMsMax, Math.max(PAUSE_MS_MIN, (now - since) / 2));
    this.#rejection = { since, retryAt: now + pauseMs, answer: impaired(reason) };
    return this.#rejection.answer;
  }

  /** Wrong settings must not hide a server that is gone, or one that has left the last login unanswered. */
  async #withoutLogin(answer: ProbeAnswer, timeoutMs: Millis): Promise<ProbeAnswer> {
    this.#expectGreeting();
    const plain = await askTcp(this.#login.address, timeoutMs);
    if (plain.outcome === 'refused') return this.#afterRefusal();
    const waitedMs = Math.round(this.#now() - (this.#unansweredSince ?? this.#now()));
    if (waitedMs > timeoutMs) return timedOut('probe.no-answer', waitedMs);
    // An answer without a code is an error of this machine, such as a name that does not resolve.
    return plain.outcome === 'silent' && plain.code !== undefined ? plain : answer;
  }

  /** Plain connections to the address then end in the way that MySQL does not count. */
  #expectGreeting(): void {
    if (this.#client.server === 'MySQL') serverAt(this.#login.address).greeting ??= 'welcome';
  }
}
