// Judges one edit by what the checker saw before, during and after it. Pure.

import { componentOf } from '@reknit/model';
import type { Change } from '@reknit/rollout';
import type { Host } from '../world.js';
import type { Edit, File } from './draw.js';

export interface Sight {
  readonly serving: readonly { readonly subject: string; readonly host: Host; readonly pid: number; readonly port?: string }[];
  /** The hosts, or without a fleet the instances, that run the database with its first write. */
  readonly copies: readonly string[];
  readonly takesWrites: boolean;
  readonly breaches: readonly string[];
}

export interface Made {
  readonly edit: Edit;
  readonly present: File;
  /** What `--dry-run` has named. */
  readonly named: readonly Change[];
  readonly warnings: readonly string[];
  readonly outcome: 'refused' | 'applied' | 'undone';
  readonly refusals: readonly string[];
  /** The first is from before the command, and the last from after it. */
  readonly during: readonly Sight[];
  /** It is taken once every host is back and healthy. */
  readonly settled: Sight;
}

export const LOOK_EVERY_MS = 250;
/** A switchover takes less than this, and a failover after the lease more. */
const PAUSE_MS_MAX = 6000;

const servingIn = ({ serving }: Sight, component: string) => serving.filter(({ subject }) => componentOf(subject) === component);

function countIn({ components, fleet }: File, name: string): number {
  if (components[name]?.oneShot === true) return 0;
  const { hosts, instances = 1 } = components[name] ?? { instances: 0 };
  return name === 'db' && fleet !== undefined && name in components ? (hosts?.length ?? 3) : instances;
}

export const judgeEdit = (made: Made): string[] =>
  [unexplainedRefusals, unnamedStops, outages, lostData, renamedInstances, falseOutcome].flatMap((rule) => [...rule(made)]);

/** The reader of the file says what it expected. Every other error has its cure after a semicolon. */
function* unexplainedRefusals({ refusals }: Made): Iterable<string> {
  for (const text of refusals)
    if (!/reknit\.yaml:\d+:\d+.*: \S|\S; \S/.test(text.replaceAll(/nothing was changed[;:]|; nothing was changed/g, '')))
      yield `no-cure: ${text}`;
}

function* unnamedStops({ edit, named, during }: Made): Iterable<string> {
  if (edit.way === 'up') return;
  const touched = named.filter(({ kind }) => kind !== 'refreshed').flatMap(({ subjects }) => subjects);
  if (edit.text.startsWith('reorder') && touched.length > 0) yield `harm: another order touches ${touched.join(', ')}`;
  for (const { subject, host, pid } of during[0]!.serving)
    if (!touched.includes(subject) && !during.at(-1)!.serving.some((each) => each.host === host && each.pid === pid))
      yield `harm: ${subject} on ${host} was stopped, and the dry run has not named it`;
}

function* outages({ edit, present, during, warnings }: Made): Iterable<string> {
  for (const name of Object.keys(present.components)) {
    if (servingIn(during[0]!, name).length < 2 || countIn(edit.file, name) < 2 || edit.way === 'up') continue;
    if (warnings.some((text) => text.startsWith(`warning: ${name} may serve nobody`))) continue;
    if (during.some((sight) => servingIn(sight, name).length === 0)) yield `harm: no instance of ${name} has served for a while`;
  }
  if (!during[0]!.takesWrites || during[0]!.copies.length < 2 || !('db' in edit.file.components)) return;
  const pauses = during.map(({ takesWrites }) => (takesWrites ? ' ' : '-')).join('');
  const longestMs = LOOK_EVERY_MS * Math.max(...pauses.split(' ').map(({ length }) => length));
  if (longestMs > PAUSE_MS_MAX) yield `harm: db has taken no write for ${longestMs} ms`;
}

function* lostData({ edit, during, settled }: Made): Iterable<string> {
  for (const breach of settled.breaches) yield `harm: ${breach}`;
  if ('db' in edit.file.components && during[0]!.copies.length > 0 && settled.copies.length === 0)
    yield 'harm: no instance of db has the data any more';
}

function* renamedInstances({ present, during, settled }: Made): Iterable<string> {
  if (present.fleet === undefined) return;
  for (const name of ['db', 'db-proxy', 'db-sentinel']) {
    const all = servingIn(settled, name);
    if (new Set(all.map(({ subject }) => subject)).size < all.length) yield `harm: two instances of ${name} have one name`;
    for (const old of servingIn(during[0]!, name))
      for (const { subject, port } of all.filter(({ host }) => host === old.host))
        if (subject !== old.subject || (name === 'db' && port !== old.port))
          yield `harm: ${old.subject} on ${old.host}:${old.port} has become ${subject} with port ${port}`;
  }
}

function* falseOutcome({ edit, present, outcome, settled }: Made): Iterable<string> {
  const file = outcome === 'applied' ? edit.file : present;
  for (const name of Object.keys({ ...present.components, ...edit.file.components })) {
    const hosts = servingIn(settled, name).map(({ host }) => host);
    if (hosts.length !== countIn(file, name) || hosts.some((host) => file.components[name]?.hosts?.includes(host) === false))
      yield `false-outcome: the edit was ${outcome}, and ${name} serves on [${hosts}]`;
  }
  if ('db' in file.components && !settled.takesWrites) yield `false-outcome: the edit was ${outcome}, and db takes no writes`;
}
