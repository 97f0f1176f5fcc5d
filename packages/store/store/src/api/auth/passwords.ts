// The calls of the Auth service that need the password hasher: logging in, and setting a password.
import { type Millis, toBinaryString, utf8Encode } from '@reknit/base';
import { type AuthenticateRequest, decodeBase64View } from '@reknit/etcd-api';
import { type CallContext, type Failure, Status } from '@reknit/grpc';
import type { PasswordHasher } from '../../auth/adapters.js';
import { encodeLogin } from '../../auth/apply-auth.js';
import { ANONYMOUS, encodeCallerRequest } from '../../auth/caller.js';
import { AuthChange } from '../../auth/changes.js';
import { AuthErrors } from '../../auth/errors.js';
import { PasswordQueue } from '../../auth/password-queue.js';
import { digestOf, randomLetters } from '../../auth/tokens.js';
import { EtcdErrors } from '../../errors.js';
import { Operation } from '../../group/envelope.js';
import type { Group } from '../../group/group.js';
import { type ApiMember, MALFORMED } from '../context.js';

/** bcrypt ignores everything after this many bytes, so etcd refuses to set a longer password. */
const PASSWORD_BYTES_MAX = 72;
/** A longer password or hash is refused at once, so that it takes no memory in the queue or in the record. */
const TEXT_LENGTH_MAX = 1024;
/** Failed log-ins are logged at most this often, with their number. */
const REPORT_EVERY: Millis = 10_000;

const NO_HASHER: Failure = {
  code: Status.failedPrecondition,
  message: 'reknit: this member cannot hash passwords; create it with the option `passwords`',
};

const BAD_HASH: Failure = {
  code: Status.invalidArgument,
  message: 'reknit: hashedPassword is not the base64 of a bcrypt hash; encode the hash, or send the password',
};

export interface NewPassword {
  readonly name: string;
  readonly password: string;
  /** The base64 of a bcrypt hash. */
  readonly hashedPassword: string;
}

type Done = (result: string | Failure) => void;

export class Passwords {
  readonly #member: ApiMember;
  readonly #queue: PasswordQueue;
  #failedLogins = 0;
  #nextReport: Millis = Number.NEGATIVE_INFINITY;

  constructor(member: ApiMember) {
    this.#member = member;
    this.#queue = new PasswordQueue(member.options.passwords?.concurrency ?? 1);
  }

  /** Answers with the hash to store. */
  hash({ name, password, hashedPassword }: NewPassword, context: CallContext, done: Done): void {
    if (hashedPassword !== '') {
      const hash = hashedPassword.length > TEXT_LENGTH_MAX ? undefined : decodeBase64View(utf8Encode(hashedPassword));
      return done(hash === undefined ? BAD_HASH : toBinaryString(hash));
    }
    if (utf8Encode(password).length > PASSWORD_BYTES_MAX) return done(AuthErrors.passwordTooLong);
    this.#enqueue<string>(name, context, (hasher, finished) => hasher.hash(password, finished), done);
  }

  /** Answers with a token. Call it after a read barrier. */
  logIn(group: Group, { name, password }: AuthenticateRequest, context: CallContext, done: Done): void {
    const { enabled, users, record } = group.auth.access;
    if (!enabled) return done(AuthErrors.notEnabled);
    const user = users.get(name);
    // A name that no user has may be a mistyped password, so it is not logged.
    if (user === undefined || password.length > TEXT_LENGTH_MAX) return done(this.#failedLogin(user?.name, context));
    const { hash } = user;
    if (hash === undefined) return done(AuthErrors.noPasswordUser);
    const verified = (matches: boolean | Failure): void => {
      if (matches === true) this.#issue(group, name, record.revision, done);
      else done(matches === false ? this.#failedLogin(name, context) : matches);
    };
    this.#enqueue<boolean>(name, context, (hasher, finished) => hasher.verify(password, hash, finished), verified);
  }

  /** @param revision the auth revision at which the user's hash was read; the password may have changed since */
  #issue(group: Group, name: string, revision: number, done: Done): void {
    const { access, tokens } = group.auth;
    if (!access.enabled) return done(AuthErrors.notEnabled);
    if (!access.honoursLogin(name, revision)) return done(AuthErrors.wrongPassword);
    if (tokens.kind === 'jwt') return done(tokens.issue(name, access.record.revision) ?? AuthErrors.verifyOnly);
    const letters = randomLetters(this.#member.runtime.random);
    const request = encodeLogin({ name, revision, digest: digestOf(letters) });
    group.write(Operation.auth, encodeCallerRequest({ operation: AuthChange.login, caller: ANONYMOUS, request }), {
      applied: (result) => done(result.kind === 'login' ? `${letters}.${result.index}` : MALFORMED),
      failed: done,
    });
  }

  #enqueue<T>(
    user: string,
    context: CallContext,
    start: (hasher: PasswordHasher, finished: (result: T | Error) => void) => void,
    done: (result: T | Failure) => void,
  ): void {
    const member = this.#member;
    const hasher = member.options.passwords;
    if (hasher === undefined) return done(NO_HASHER);
    const run = (finished: () => void): void =>
      start(hasher, (result) => {
        finished();
        if (member.closed) done(EtcdErrors.stopped);
        else done(result instanceof Error ? hasherFailure(result) : result);
      });
    this.#queue.add({ context, user, run, failed: done });
  }

  #failedLogin(user: string | undefined, { peer }: CallContext): Failure {
    const { clock, log } = this.#member.runtime;
    this.#failedLogins++;
    if (clock.now() >= this.#nextReport) {
      log.log('warn', 'a log-in failed: the user name or the password is wrong', { user, peer, count: this.#failedLogins });
      this.#failedLogins = 0;
      this.#nextReport = clock.now() + REPORT_EVERY;
    }
    return AuthErrors.wrongPassword;
  }
}

const hasherFailure = ({ message }: Error): Failure => ({
  code: Status.unavailable,
  message: `reknit: hashing the password failed (${message}); try again, or ask another member`,
});
