// Compares the declared passwords with those of the server, and sets them on request. The agent never does that by itself, because
// env files differ between hosts, and no rollback restores them.
import { attempt, type Millis } from '@reknit/base';
import {
  type Account,
  type ComparedPassword,
  type ComparedPasswords,
  type DeclaredPassword,
  declaredPasswords,
  describeDiffering,
  type PasswordState,
  type ServerPasswords,
} from '@reknit/databases';
import type { Call } from '@reknit/model';
import type { Findings, Inspected } from './check.js';
import { passwordFile, writePasswords } from './configuration.js';
import { declaredDatabases } from './database-fields.js';
import type { PostgresSettings } from './fields.js';
import { LocalServer, type Status } from './local-server.js';
import { passwordVariable, REPLICATION_USER, requirePassword, SUPERUSER, sqlText } from './names.js';
import { NoAnswer } from './session.js';
import type { Site } from './site.js';
import { matchesVerifier, newVerifier } from './verifier.js';

const COMMIT_MS: Millis = 10_000;

/** The change must survive a failover, and an error must not copy the verifiers into the log. */
const BEFORE_CHANGE = ['set synchronous_commit = on', 'set log_min_error_statement = panic', "set lock_timeout = '5s'"];

export function accountsOf(settings: PostgresSettings): readonly Account[] {
  const owners = new Map(declaredDatabases(settings).map(({ owner, passwordVariable }) => [owner, passwordVariable]));
  owners.delete(SUPERUSER);
  return [
    ...([SUPERUSER, REPLICATION_USER] as const).map((user) => ({ user, variable: passwordVariable(user) })),
    ...[...owners].map(([user, variable]) => ({ user, variable })),
  ];
}

export class Passwords implements ServerPasswords {
  readonly #site: Site;
  /** The last comparison for each user, because one takes milliseconds and inspections come every few seconds. */
  readonly #known: Map<string, { readonly verifier: string; readonly password: string; readonly state: PasswordState }> =
    new Map();
  /** The password of replication that it has last written into the password file. */
  #inFile: string | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** Open connections outlive a change of a password, so a difference would otherwise show only at a restart or a failover. */
  async check({ server, status, call }: Inspected): Promise<Findings> {
    const { component, settings, launch } = this.#site.instance;
    const users = await this.#statesOf(declaredPasswords(accountsOf(settings), launch().env), server, status, call);
    return {
      problems: describeDiffering(
        component,
        users.filter(({ state }) => state === 'differs'),
      ),
    };
  }

  compare(declared: readonly DeclaredPassword[], call: Call): Promise<ComparedPasswords> {
    return this.#connected((server) => this.#compare(declared, server, call));
  }

  /** One transaction changes all that differ. */
  set(declared: readonly DeclaredPassword[], call: Call): Promise<void> {
    return this.#connected(async (server) => {
      const { isSettable, users } = await this.#compare(declared, server, call);
      if (!isSettable) throw new Error('it is not the primary any more: run the command again');
      const statements: string[] = [];
      for (const { user, variable, password } of declared.filter((_, at) => users[at]!.state === 'differs')) {
        const verifier = await newVerifier(user, requirePassword(variable, password));
        statements.push(`alter role "${user}" password ${sqlText(verifier)}`);
      }
      if (statements.length === 0) return;
      await server.query([...BEFORE_CHANGE, ...statements].join('; '), call, COMMIT_MS).catch((cause: unknown) => {
        if (!(cause instanceof NoAnswer)) throw cause;
        throw new Error('its commit has not completed, and may still take effect: see  reknit status', { cause });
      });
    });
  }

  /** A slow statement must not delay the other calls, which share a connection. */
  #connected<Result>(use: (server: LocalServer) => Promise<Result>): Promise<Result> {
    const server = new LocalServer(this.#site.layout);
    return use(server).finally(() => server.close());
  }

  async #compare(declared: readonly DeclaredPassword[], server: LocalServer, call: Call): Promise<ComparedPasswords> {
    const status = await server.statusIfUp(call);
    return { isSettable: status?.isStandby === false, users: await this.#statesOf(declared, server, status, call) };
  }

  async #statesOf(
    declared: readonly DeclaredPassword[],
    server: LocalServer,
    status: Status | undefined,
    call: Call,
  ): Promise<readonly ComparedPassword[]> {
    // A replica without a stream may not have the latest ones.
    if (status === undefined || (status.isStandby && !status.hasReceiver))
      return declared.map(({ user, variable }) => ({ user, variable, state: 'unknown' }));
    const rows = await server.query<{ name: string; verifier: string | null }>(
      `select rolname as name, rolpassword as verifier from pg_authid where rolname in (${declared.map(({ user }) => sqlText(user))})`,
      call,
    );
    const verifiers = new Map(rows.map(({ name, verifier }) => [name, verifier]));
    const users: ComparedPassword[] = [];
    for (const { user, variable, password } of declared)
      users.push({ user, variable, state: await this.#stateOf(user, password, verifiers.get(user) ?? undefined) });
    if (users.some(({ user, state }) => user === REPLICATION_USER && state === 'in-force')) this.#renewFile(declared);
    return users;
  }

  /**
   * A replica reconnects with the password in its file, so that follows once the server has the declared one. An instance that
   * does not stream gets it from `follow`. After a failure, as on a full disk, the next inspection tries again.
   */
  #renewFile(declared: readonly DeclaredPassword[]): void {
    const { layout } = this.#site;
    const password = declared.find(({ user }) => user === REPLICATION_USER)?.password;
    attempt(() => {
      // The env file may have changed again since the comparison.
      if (password === this.#inFile || password !== this.#site.password(REPLICATION_USER)) return;
      if (layout.read(passwordFile(layout)) !== undefined) writePasswords(this.#site);
      this.#inFile = password;
    });
  }

  async #stateOf(user: string, password: string, verifier: string | undefined): Promise<PasswordState> {
    if (verifier === undefined) return 'none';
    const known = this.#known.get(user);
    if (known?.verifier === verifier && known.password === password) return known.state;
    const state = (await matchesVerifier(verifier, user, password)) ? 'in-force' : 'differs';
    this.#known.set(user, { verifier, password, state });
    return state;
  }
}
