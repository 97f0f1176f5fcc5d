// Notices a data directory that was copied with its project. The copy has the identities of its original, so it would write into the
// original's backups and run its jobs. The data of an only instance protect themselves (databases/backup-histories.ts).
import { mkdirSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { attempt, readJson } from '@reknit/base';
import { type AgentConfig, agentConfigPath } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import { orElse, textOf } from '../../common/files.js';
import { invalidError } from '../../common/operation-error.js';

const HOME = v.object({
  /** A rename keeps the inode and its birth, and a copy does not. */
  inode: v.string(),
  path: v.string(),
  machine: v.string(),
  /** The backup destinations of the directory that this one is a copy of, and its databases that may still run the original's jobs. */
  inherited: v.object({ destinations: v.array(v.string()), databases: v.array(v.string()) }),
});

type Home = v.InferOutput<typeof HOME>;
type Declared = { readonly [Field in 'backup' | 'components']?: AgentConfig[Field] | undefined };

const NOTHING: Home['inherited'] = { destinations: [], databases: [] };

const homePath = (dataDir: string): string => join(dirname(agentConfigPath(dataDir)), 'home.json');
const readHome = (dataDir: string): Home | undefined => readJson(HOME, () => readFileSync(homePath(dataDir), 'utf8'));

function locate(dataDir: string): Omit<Home, 'inherited'> {
  const { ino, birthtimeNs } = statSync(dataDir, { bigint: true });
  return { inode: `${ino} ${birthtimeNs}`, path: realpathSync(dataDir), machine: textOf('/etc/machine-id').trim() };
}

/** New files at the same path of the same machine are a replaced disk, after which a boot must go on. */
function isCopy(dataDir: string, last: AgentConfig): boolean {
  const [noted, now] = [readHome(dataDir), locate(dataDir)];
  if (noted === undefined) return orElse(() => realpathSync(last.dataDir), last.dataDir) !== now.path;
  return noted.inode !== now.inode && (noted.path !== now.path || noted.machine !== now.machine);
}

const replicatedIn = ({ components = [] }: Declared): NonNullable<Declared['components']> =>
  components.filter(({ replication }) => (replication?.peers.length ?? 0) > 1);

/** An only instance without data would be restored into the history that the copied store remembers. */
function protectsItself(component: ProcessComponent | undefined): boolean {
  if (component?.replication?.peers.length !== 1) return false;
  const { cwd, target } = instantiate(component, { instance: 1, port: component.ports[0] });
  return orElse(() => readdirSync(resolve(cwd, Object(target?.settings).data)).length > 0, false);
}

/** Returns the destinations by their fields. */
function destinationsOf({ backup: ofStore, components = [] }: Declared): ReadonlyMap<string, string> {
  const owners = [['', ofStore] as const, ...components.map(({ name, backup }) => [`components.${name}.`, backup] as const)];
  return new Map(
    owners.flatMap(([owner, backup]) =>
      backup === undefined ? [] : [[`${owner}backup.to`, `${backup.endpoint ?? ''} ${backup.to}`]],
    ),
  );
}

function inheritedBy(dataDir: string, { last, next }: Change): Home['inherited'] {
  const { destinations, databases } = readHome(dataDir)?.inherited ?? NOTHING;
  if (last === undefined || !isCopy(dataDir, last)) return { destinations, databases };
  const withJobs = replicatedIn(last).flatMap(({ name, driver }) => (driver === 'postgres' ? name : []));
  const components = last.components?.filter(({ name }) => !protectsItself(next.components?.find((each) => each.name === name)));
  return {
    destinations: [...new Set([...destinations, ...destinationsOf({ backup: last.backup, components }).values()])],
    databases: [...new Set([...databases, ...withJobs])],
  };
}

interface Change {
  /** The declaration that the directory holds. */
  readonly last: AgentConfig | undefined;
  readonly next: Declared;
}

/** @param consequence such as `nothing was started` @throws OperationError if the declaration would disturb the original */
export function refuseDisturbingCopy(dataDir: string, change: Change, consequence: string): void {
  const { next } = change;
  const { destinations, databases } = inheritedBy(dataDir, change);
  const harms = [
    ...[...destinationsOf(next)].flatMap(([field, destination]) =>
      destinations.includes(destination) ? `it would write into the original's backup: change or remove  ${field}` : [],
    ),
    ...replicatedIn(next).flatMap(({ name, kind }) =>
      databases.includes(name) && kind?.settings.runJobs !== false
        ? `${name} would run the original's subscriptions and scheduled jobs: declare  runJobs: false  for it`
        : [],
    ),
  ];
  if (harms.length > 0)
    throw invalidError(
      [`${dataDir} is a copy of another data directory`, ...harms].join('\n  '),
      `${consequence}; if the original will never run again, start with  reknit up --moved`,
    );
}

/**
 * It comes before a start replaces the stored declaration. A database that was declared without jobs may get them back later.
 * A full disk must not keep anything from starting. @throws OperationError
 */
export function settleHome(dataDir: string, change: Change & { readonly isMoved?: boolean | undefined }): void {
  const { next, isMoved = false } = change;
  if (!isMoved) refuseDisturbingCopy(dataDir, change, 'nothing was started');
  const { destinations, databases } = isMoved ? NOTHING : inheritedBy(dataDir, change);
  const undeclared = databases.filter((name) => !next.components?.some((each) => each.name === name));
  attempt(() => {
    mkdirSync(dirname(homePath(dataDir)), { recursive: true, mode: 0o700 });
    const home: Home = { ...locate(dataDir), inherited: { destinations, databases: undeclared } };
    if (!isDeepStrictEqual(home, readHome(dataDir))) replaceNodeFile(homePath(dataDir), `${JSON.stringify(home)}\n`);
  });
}
