// Unlogged relations. Only the primary has their rows, and any start as a standby removes them. Each has a file named NUMBER_init.
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import { listDirectory } from '@reknit/linux/guarded-fs';
import { type Findings, type Inspected, listed } from './check.js';
import type { Layout } from './layout.js';
import { ANSWER_MS } from './local-server.js';
import { tablespaceDirectories } from './tablespaces.js';

/** A database may have a million files, so listing them gets only this share of the time. */
const TIME_SHARE = 0.01;
const CHEAP_MS: Millis = 100;
const ASK_AGAIN_MS: Millis = 60_000;
const LIST_MS: Millis = 30_000;

export const hasUnloggedRelations = (layout: Layout): boolean =>
  [layout.inData('base'), ...tablespaceDirectories(layout)].some((space) =>
    listDirectory(space).some((database) => listDirectory(join(space, database)).some((name) => name.endsWith('_init'))),
  );

const DATABASES = `select datname as name, md5(string_agg(d.oid || file, ' ' order by file)) as files
  from (select 'base' as path union all select concat_ws('/', 'pg_tblspc', link, version)
      from pg_ls_dir('pg_tblspc') link, pg_ls_dir('pg_tblspc/' || link, true, false) version where starts_with(version, 'PG_')) space,
    pg_database d, pg_ls_dir(path || '/' || d.oid, true, false) file
  where right(file, 5) = '_init' and datallowconn group by 1 order by 1`;

/** The sequence of a column goes with its table. */
const RELATIONS = `set statement_timeout = 1000; select relname as name from pg_class c where relpersistence = 'u' and (relkind = 'r'
  or relkind = 'S' and not exists (select from pg_depend where classid = c.tableoid and objid = c.oid and deptype in ('a', 'i'))) order by 1`;

interface Known {
  readonly names: readonly string[];
  readonly until: Millis;
}

export class UnloggedTables {
  /** The keys stand for the files of one database. */
  #known: ReadonlyMap<string, Known> = new Map();
  #dueAt: Millis = 0;

  async check(inspected: Inspected): Promise<Findings> {
    if (inspected.status.isStandby) return {};
    if (inspected.isFresh === true || performance.now() >= this.#dueAt) await this.#look(inspected);
    const names = [...this.#known.values()].flatMap((each) => each.names);
    return { unreplicated: listed('unlogged table', names).map((tables) => `the rows of ${tables}`) };
  }

  async #look(inspected: Inspected): Promise<void> {
    const begunAt = performance.now();
    const databases = await inspected.server.query<{ name: string; files: string }>(DATABASES, inspected.call, LIST_MS);
    const tookMs = performance.now() - begunAt;
    this.#dueAt = begunAt + Math.min(ASK_AGAIN_MS, (tookMs - CHEAP_MS) / TIME_SHARE);
    const known = new Map<string, Known>();
    for (const { name, files } of databases) {
      const last = this.#known.get(files);
      known.set(files, last !== undefined && begunAt < last.until ? last : await askDatabase(inspected, name));
    }
    this.#known = known;
  }
}

/** DROP DATABASE and CREATE DATABASE wait five seconds for other sessions, and this one has ended by then. */
async function askDatabase({ server, call }: Inspected, database: string): Promise<Known> {
  const limit = { signal: call.signal, withinMs: ANSWER_MS };
  const until = performance.now() + ASK_AGAIN_MS;
  try {
    const session = await server.open(limit, database);
    const rows = await session.query<{ name: string }>(RELATIONS, limit).finally(() => session.close());
    // Files without a table belong to a transaction that has not committed yet.
    return { names: rows.map(({ name }) => name), until: rows.length === 0 ? 0 : until };
  } catch {
    return { names: [`those in ${database}`], until };
  }
}
