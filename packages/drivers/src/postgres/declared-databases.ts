// Creates the databases and the owners that `databases:` declares, if they are missing. Nothing that exists is changed or dropped.
//
// That is done when a primary begins to serve, and when the declaration changes. One that goes missing later is only reported,
// because somebody may be replacing it by hand, and an empty one would hide the loss from its app.
import { type Millis, messageOf } from '@reknit/base';
import type { Call } from '@reknit/recovery';
import type { Findings, Inspected } from './check.js';
import { type DeclaredDatabase, declaredDatabases, ownerPassword } from './database-fields.js';
import { LocalServer, NotUp } from './local-server.js';
import { sqlText } from './names.js';
import type { Site } from './site.js';
import { newVerifier } from './verifier.js';

/** Before version 15, the creation of a database takes two checkpoints. */
const CREATE_MS: Millis = 30_000;

const EXISTING = `select pg_is_in_recovery() as "isStandby", array(select datname::text from pg_database) as databases,
  array(select rolname::text from pg_roles) as roles`;

interface Existing {
  readonly isStandby: boolean;
  readonly databases: readonly string[];
  readonly roles: readonly string[];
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
    const cure = `restore it, or let  reknit restart ${this.#site.instance.component}  create an empty one`;
    const missing = declared.filter(({ name }) => !existing!.databases.includes(name));
    return { problems: missing.map(({ name }) => `the declared database ${name} no longer exists: ${cure}`) };
  }

  async #createMissing(call: Call): Promise<void> {
    const declared = declaredDatabases(this.#site.instance.settings);
    if (declared.length === 0) return;
    // A slow statement must not delay the other calls, which share a connection.
    const server = new LocalServer(this.#site.layout);
    try {
      for (const database of declared) {
        const [existing] = await server.query<Existing>(EXISTING, call);
        if (existing!.isStandby) return;
        if (!existing!.databases.includes(database.name)) await this.#createOne(server, database, existing!, call);
      }
      this.#isDue = false;
      this.#failure = undefined;
    } finally {
      server.close();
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
      call.tell?.(`created the database ${name}, which belongs to ${owner}`);
    } catch (cause) {
      if (cause instanceof NotUp) throw cause;
      this.#failure = `the declared database ${name} cannot be created (${messageOf(cause)}): correct that, or create it by hand`;
      throw new Error(this.#failure, { cause });
    }
  }
}
