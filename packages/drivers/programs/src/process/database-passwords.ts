// Tells a change of passwords from a change of the rest of a database's environment, which needs a restart. A server reads neither the
// passwords that it keeps in its data nor those of other databases, with which it may share an env file.
import { createHash } from 'node:crypto';
import { attempt, ownValue } from '@reknit/base';
import { slowDigest } from '@reknit/config';
import { isReplicatedKind } from '@reknit/databases';
import type { ProcessComponent } from '@reknit/kinds';
import type { ProcessInstance } from '@reknit/launch';
import { envFileEntries, prepareLaunch } from '@reknit/launch';
import { KINDS } from '../kinds/built-in.js';

/** What a server has taken from its env files. */
export interface TakenVariables {
  /** The names of the passwords, and the digest of all other variables. */
  readonly except: readonly string[];
  readonly digest: string;
  /** A slow digest of the passwords that it takes at its start, or has been given since. */
  readonly passwords?: string | undefined;
}

interface Database {
  readonly component: ProcessComponent;
  readonly instance: ProcessInstance;
}

/** @param from only if its server takes them from there */
export function passwordVariablesOf({ driver, kind: declared }: ProcessComponent, from?: 'start' | 'data'): readonly string[] {
  const kind = ownValue(KINDS, driver);
  if (!isReplicatedKind(kind) || declared === undefined) return [];
  const { accounts, passwordsFrom } = kind.replication;
  return (from ?? passwordsFrom) === passwordsFrom ? accounts(declared.settings).map(({ variable }) => variable) : [];
}

const entriesOf = (instance: ProcessInstance): readonly (readonly [string, string])[] =>
  [...new Map(envFileEntries(instance))].toSorted();

const digestOfOthers = (instance: ProcessInstance, except: readonly string[]): string =>
  createHash('sha256')
    .update(JSON.stringify(entriesOf(instance).filter(([name]) => !except.includes(name))))
    .digest('hex');

export function digestOfStartPasswords({ component, instance }: Database): string | undefined {
  const names = passwordVariablesOf(component, 'start');
  const entries = entriesOf(instance).filter(([name]) => names.includes(name));
  return entries.length === 0 ? undefined : slowDigest(JSON.stringify(entries), `reknit passwords ${component.name}`);
}

export const readVariables = (database: Database, passwordNames: readonly string[]): TakenVariables => ({
  except: [...new Set(passwordNames)],
  digest: digestOfOthers(database.instance, passwordNames),
  passwords: digestOfStartPasswords(database),
});

/**
 * Whether the env files have nothing new for the server. A file or a password that is missing counts as new, so that a rollout refuses
 * what the next start would.
 * @param passwordNames those of all databases, which may be more than when the server has read the files
 */
export function hasNothingNew(database: Database, taken: TakenVariables, passwordNames: readonly string[]): boolean {
  const { component, instance } = database;
  const env = attempt(() => prepareLaunch(instance).options.env);
  return (
    env !== undefined &&
    passwordVariablesOf(component, 'data').every((name) => env[name]) &&
    digestOfStartPasswords(database) === taken.passwords &&
    [taken.except, [...taken.except, ...passwordNames]].some((except) => digestOfOthers(instance, except) === taken.digest)
  );
}
