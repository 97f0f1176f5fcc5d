// Creates the databases and the owners that `databases:` declares, if they are missing. Nothing that exists is changed or dropped.
//
// That is done when a primary begins to serve, and when the declaration changes. One that has existed is never created again, because
// an empty one would hide the loss from its app. Their names are a setting of Reknit's role, so replicas and backups have them too.
import { type Millis, messageOf } from '@reknit/base';
import type { Call } from '@reknit/model';
import type { Findings, Inspected } from './check.js';
import { type DeclaredDatabase, declaredDatabases, ownerPassword } from './database-fields.js';
import { LocalServer, NotUp } from './local-server.js';
import { REPLICATION_USER, sqlText } from './names.js';
import type { Site } from './site.js';
import { newVerifier } from './verifier.js';

/** Before version 15, the creation of a database takes two checkpoints. */
const CREATE_MS: Millis = 30_000;

const KNOWN_SETTING = 'reknit.known_databases';

const EXISTING = `select pg_is_in_recovery() as "isStandby", array(select datname::text from pg_database) as databases,
  array(select rolname::text from pg_roles) as roles,
  array(select unnest(string_to_array(split_part(entry, '=', 2), ' ')) from pg_roles, unnest(rolconfig) entry
    where rolname = '${REPLICATION_USER}' and starts_with(entry, '${KNOWN_SETTING}=')) as known`;

interface Existing {
  readonly isStandby: boolean;
  readonly databases: readonly string[];
  readonly roles: readonly string[];
  /** The databases that have ever existed while they were declared. */
  readonly known: readonly string[];
}

export class DeclaredDatabases {
  readonly #site: Site;
  #isDue = true;
  #failure: string | undefined;
  #running: Promise<void> | undefined;

  constructor(site: Site) {
    this.#site = site;
  }

  /** The server is being promoted, perhaps on other data. */
  expect(): void {
    this.#isDue = true;
    this.#failure = undefined;
  }

  /** It comes before the write that lets dependants start. A failure is left to the inspections, because the server takes writes all the same. */
  async beforeWrite(call: Call): Promise<void> {
    if (this.#isDue && this.#failure === undefined) await this.create(call).catch(() => undefined);
  }

  /** Does nothing on a standby. @throws with cause and cure */
  create(call: Call): Promise<void> {
    const run = (this.#running ?? Promise.resolve()).then(() => this.#createMissing(call));
    this.#running = run.catch(() => undefined);
    return run;
  }

  async check({ server, status, call }: Inspected): Promise<Findings> {
    const declared = declaredDatabases(this.#site.instance.settings);
    if (status.isStandby || declared.length === 0) return {};
    if (this.#isDue) await this.create(call).catch(() => undefined);
    if (this.#isDue) return { problems: this.#failure === undefined ? [] : [this.#failure] };
    await this.#running;
    const [existing] = await server.query<Existing>(EXISTING, call);
    const missing = declared.filter(({ name }) => !existing!.databases.includes(name));
    return { problems: missing.map((each) => describeMissing(this.#site.instance.component, each, existing!)) };
  }

  async #createMissing(call: Call): Promise<void> {
    const declared = declaredDatabases(this.#site.instance.settings);
    if (declared.length === 0) return;
    // A slow statement must not delay the other calls, which share a connection.
    const server = new LocalServer(this.#site.layout);
    try {
      for (;;) {
        const existing = (await server.query<Existing>(EXISTING, call))[0]!;
        if (existing.isStandby) return;
        const unknown = declared.filter(({ name }) => !existing.known.includes(name));
        const found = unknown.map(({ name }) => name).filter((name) => existing.databases.includes(name));
        if (found.length > 0) await this.#recordKnown(server, [...existing.known, ...found], call);
        const next = unknown.find(({ name }) => !found.includes(name));
        if (next === undefined) break;
        await this.#createOne(server, next, existing, call);
      }
      this.#isDue = false;
      this.#failure = undefined;
    } finally {
      server.close();
    }
  }

  /** The commit waits for no replica, because one that gets a later drop gets this first. */
  async #recordKnown(server: LocalServer, names: readonly string[], call: Call): Promise<void> {
    const statement = `alter role ${REPLICATION_USER} set ${KNOWN_SETTING} = ${sqlText(names.join(' '))}`;
    try {
      await server.query(`set local synchronous_commit = local; ${statement}`, call, CREATE_MS);
    } catch (cause) {
      if (cause instanceof NotUp) throw cause;
      this.#failure = `Reknit cannot record which declared databases exist (${messageOf(cause)}): look at the server's log`;
      throw new Error(this.#failure, { cause });
    }
  }

  /** The names need no escaping, because the schema allows no quote in them. */
  async #createOne(server: LocalServer, database: DeclaredDatabase, { roles }: Existing, call: Call): Promise<void> {
    const { name, owner } = database;
    try {
      if (!roles.includes(owner)) {
        const verifier = await newVerifier(owner, ownerPassword(database, this.#site.instance.launch().env));
        await server.query(`create role "${owner}" login password ${sqlText(verifier)}`, call, CREATE_MS);
      }
      await server.query(`create database "${name}" owner "${owner}"`, call, CREATE_MS);
      // Otherwise the owner of any other database could read its schema, and before version 15 create objects in it.
      await server.query(`set local synchronous_commit = local; revoke all on database "${name}" from public`, call, CREATE_MS);
      call.tell?.(`created the database ${name}, which belongs to ${owner}`);
    } catch (cause) {
      if (cause instanceof NotUp) throw cause;
      this.#failure = `the declared database ${name} cannot be created (${messageOf(cause)}): correct that, or create it by hand`;
      throw new Error(this.#failure, { cause });
    }
  }
}

/**
 * The newest backup lacks the database too, and a restore in place would take the other databases back.
 * `createdb` connects to `postgres` by itself, while `psql` would try the missing database.
 */
function describeMissing(component: string, { name, owner }: DeclaredDatabase, { roles }: Existing): string {
  const role = roles.includes(owner) ? '' : `  reknit exec ${component} createuser --pwprompt ${owner}  and`;
  return `the declared database ${name} no longer exists: restore it from a dump, or from a side copy of a time before its loss with  reknit restore --component ${component} --to TIME --into DIR , or create an empty one with${role}  reknit exec ${component} createdb --owner ${owner} ${name}  and  reknit exec ${component} psql -c 'revoke all on database "${name}" from public'`;
}
