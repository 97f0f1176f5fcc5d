// Computes which fields of a component differ between two declarations, and what each change costs a running instance.

import { ownValue } from '@reknit/base';
import { isReplicatedKind } from '@reknit/databases';
import type { ProcessComponent } from '@reknit/kinds';
import { differOnlyInPeers } from '@reknit/proxy';
import type { ChangedField, DatabaseUpdate } from '@reknit/rollout';
import { KINDS } from '../kinds/built-in.js';
import { passwordVariablesOf } from './database-passwords.js';

type Cost = ChangedField['cost'];
type Compare = (before: ProcessComponent, after: ProcessComponent) => readonly ChangedField[];

const differs = (name: string, cost: Cost, before: unknown, after: unknown): readonly ChangedField[] =>
  before === after || canonical(before) === canonical(after) ? [] : [{ name, cost }];

const whole =
  (key: keyof ProcessComponent, cost: Cost, name: string = key): Compare =>
  (before, after) =>
    differs(name, cost, before[key], after[key]);

const ignored: Compare = () => [];

/** The parts of a policy that reknit.yaml does not have under `recover`. */
const POLICY_FIELDS = [
  ['restart', 'restart'],
  ['oneShot', 'oneShot'],
  ['oncePerFleet', 'oncePerFleet'],
  ['startWithinMs', 'start.within'],
  ['soakMs', 'verify.soak'],
  ['hosts', 'hosts'],
  ['whenCutOff', 'whenCutOff'],
  ['state', 'state'],
  ['files', 'files'],
] as const;

/** The digest, the jobs and their marks follow from the other fields. */
const recoverPartOf = (policy: ProcessComponent['policy']): object =>
  Object.fromEntries(
    Object.entries(policy).filter(
      ([key]) => !['digest', 'jobs', 'hasNoDependants'].includes(key) && POLICY_FIELDS.every(([other]) => other !== key),
    ),
  );

/** Returns how a database takes up the changes of its kind's fields, and undefined for any other component. */
export function databaseUpdate({ kind: before, driver }: ProcessComponent, next: ProcessComponent): DatabaseUpdate | undefined {
  if (next.replication === undefined) return undefined;
  const kind = ownValue(KINDS, next.driver);
  if (!isReplicatedKind(kind) || driver !== next.driver || before === undefined || next.kind === undefined) return 'restart';
  return kind.replication.costOf?.(before.settings, next.kind.settings) ?? 'restart';
}

const fieldsOfKind: Compare = (old, next) => {
  const [before, after] = [old.kind, next.kind];
  const update = databaseUpdate(old, next);
  const cost = update === 'restart-primary-first' ? 'restart' : (update ?? 'refresh');
  return [
    ...Object.keys({ ...before?.settings, ...after?.settings }).flatMap((name) =>
      differs(name, cost, before?.settings[name], after?.settings[name]),
    ),
    ...differs('driver actions', 'refresh', before?.actions ?? [], after?.actions ?? []),
  ];
};

/** A link and its target are the same directory. Older versions recorded no target, so it may have been this one. */
const workingDirectory: Compare = (before, after) => {
  const isSame = (before.release ?? before.cwd) === (after.release ?? after.cwd);
  const isFirstRecord = before.release === undefined && before.cwd === after.cwd;
  return differs(
    'cwd',
    isSame || isFirstRecord ? 'refresh' : 'restart',
    [before.cwd, before.release],
    [after.cwd, after.release],
  );
};

/** A server that keeps its passwords in its data does not read their variables. One that is removed is checked like a start. */
const environment: Compare = (before, after) => {
  const unread = passwordVariablesOf(after, 'data').filter((name) => after.env[name]);
  return Object.keys({ ...before.env, ...after.env }).flatMap((name) =>
    differs(`env.${name}`, unread.includes(name) ? 'refresh' : 'restart', before.env[name], after.env[name]),
  );
};

/** One entry for each key, so that a new field of `ProcessComponent` does not compile until its cost is stated here. */
const FIELDS: Readonly<Record<keyof ProcessComponent, Compare>> = {
  // If a change of these two needs a restart, the command or the environment changes with it.
  driver: whole('driver', 'refresh'),
  kind: fieldsOfKind,
  name: ignored,
  // Adds or removes instances, and changes none.
  instances: ignored,
  firstInstance: ignored,
  replication: whole('replication', 'refresh'),
  // It is among the settings of the kind too.
  backup: ignored,
  command: (before, after) =>
    differOnlyInPeers(before, after)
      ? differs('hosts', 'refresh', before.command, after.command)
      : differs('command', 'restart', before.command, after.command),
  unit: whole('unit', 'refresh'),
  container: whole('container', 'refresh'),
  cwd: workingDirectory,
  release: ignored,
  env: environment,
  // An instance is restarted only if its own port changes, which its slot shows.
  ports: whole('ports', 'refresh'),
  stop: whole('stop', 'refresh'),
  log: ({ log: { file: oldFile, output: oldOutput, ...oldLimits } }, { log: { file, output, ...limits } }) => [
    ...differs('log.output', 'restart', oldOutput, output),
    ...differs('log.file', 'restart', oldFile, file),
    ...differs('log', 'refresh', oldLimits, limits),
  ],
  // This compares only the list. The contents of the files are compared by their digests.
  config: whole('config', 'refresh'),
  detect: whole('detect', 'refresh'),
  verify: whole('verify', 'refresh'),
  policy: ({ policy: before }, { policy: after }) => [
    ...differs('recover', 'refresh', recoverPartOf(before), recoverPartOf(after)),
    ...POLICY_FIELDS.flatMap(([key, name]) => differs(name, 'refresh', before[key], after[key])),
    // The host of a job must learn of its first dependant at once. Without the mark it is on the safe side, so gaining it can wait.
    ...(before.hasNoDependants ? differs('dependants', 'refresh', true, after.hasNoDependants) : []),
  ],
  user: whole('user', 'restart'),
  group: whole('group', 'restart'),
  // This compares only the list. The contents of the files are compared by their digests.
  envFiles: whole('envFiles', 'restart', 'envFile'),
  expandEnv: ({ expandEnv: before }, { expandEnv: after }) =>
    differs('expandEnv', before || after ? 'restart' : 'refresh', before, after),
  limits: whole('limits', 'restart'),
  hooks: ({ hooks: { check: oldCheck, ...oldHooks } = {} }, { hooks: { check, ...hooks } = {} }) => [
    ...differs('hooks', 'refresh', oldHooks, hooks),
    ...differs('check', 'refresh', oldCheck, check),
  ],
  reload: whole('reload', 'refresh'),
  // The proxy is a component of its own, which follows from this.
  proxy: whole('proxy', 'refresh'),
  holdMs: whole('holdMs', 'refresh', 'proxy.hold'),
  upstreams: whole('upstreams', 'refresh'),
  runs: whole('runs', 'refresh', 'recover.ladder'),
  schedule: whole('schedule', 'refresh'),
  rollout: whole('rollout', 'refresh'),
  observe: whole('observe', 'restart'),
  rollBack: whole('rollBack', 'refresh'),
  fallBack: whole('fallBack', 'refresh', 'fall-back'),
};

export const changedFields = (before: ProcessComponent, after: ProcessComponent): readonly ChangedField[] =>
  before === after ? [] : Object.values(FIELDS).flatMap((compare) => compare(before, after));

/** The order of keys does not count, and neither does a key whose value is undefined. */
const canonical = (value: unknown): string | undefined =>
  JSON.stringify(value, (_key, each: unknown) =>
    typeof each === 'object' && each !== null && !Array.isArray(each)
      ? Object.fromEntries(Object.entries(each).toSorted(([a], [b]) => (a < b ? -1 : 1)))
      : each,
  );
