// Says what each step of a change of hosts still waits for. Each function returns undefined once there is fresh evidence of the outcome.

import { isElsewhere, isReporting, stateIn } from '@reknit/health';
import type { RosterHost } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { lacksMajority } from '@reknit/model';
import { plural } from '../common/format.js';
import { memberOn, primaryOf, reportOf, rolesOf, type Survey } from './survey.js';

/** A switchover refuses a replica that is much further behind. */
const CAUGHT_UP_BYTES = 16_000_000;

export function whyNotStarted(
  seen: Survey,
  host: RosterHost,
  { isPerHost }: { readonly isPerHost: boolean },
): string | undefined {
  if (reportOf(seen, host.name) === undefined) return `the agent of ${host.name} does not report`;
  return !isPerHost || memberOn(seen, host)?.role === 'voter' ? undefined : `the member ${host.name} has not caught up`;
}

export function whyNotCopied(seen: Survey, database: string, host: string): string | undefined {
  const [primary, own] = [primaryOf(seen, database), rolesOf(seen, database).find(({ name }) => name === host)];
  if (primary === undefined) return `${database} has no primary`;
  if (own === undefined) return `${host} reports no instance of ${database}`;
  if (own === primary) return undefined;
  const { replicas = [], position } = primary.observation ?? {};
  const confirmed = replicas.find(({ name }) => name === host)?.offset;
  if (own.observation?.isStreaming !== true || confirmed === undefined)
    return `${own.subject}: ${own.activity ?? own.problem ?? 'it does not stream from the primary yet'}`;
  return (position?.offset ?? 0) - confirmed > CAUGHT_UP_BYTES ? `${own.subject} is catching up` : undefined;
}

/** A shard that has no majority, or too few members to choose from, is not rebuilt. */
export function whyNotRebuilt({ shards, members: all }: Survey): string | undefined {
  const present = (members: readonly string[]): number => members.filter((each) => all.some(({ name }) => name === each)).length;
  const short = shards.filter((each) => !lacksMajority(each) && present(each.members) < Math.min(each.replicas, all.length));
  return short.length === 0 ? undefined : `the store is rebuilding ${plural(short.length, 'shard')}`;
}

/** Covers the instances that a host of the fleet has or should take. Those on another silent host are not this change's concern. */
export function whyNotServing(seen: Survey, components: readonly Pick<ProcessComponent, 'name'>[]): string | undefined {
  const reports = seen.hosts
    .filter(isReporting)
    .flatMap(({ report }) => report.subjects)
    .filter(({ component }) => components.some(({ name }) => name === component));
  const silent = seen.roster.hosts.filter(({ name }) => reportOf(seen, name) === undefined);
  const settled = reports.filter(
    (each) =>
      ['running', 'degraded', 'stopped', 'finished'].includes(stateIn(each)) || silent.some(({ name }) => name === each.placedOn),
  );
  const open = reports.filter(({ subject }) => settled.every((each) => each.subject !== subject));
  const first = open.find((each) => !isElsewhere(each)) ?? open[0];
  return first && `${first.subject}: ${first.problem?.text ?? stateIn(first)}`;
}

/** A host that has just started takes the fleet's revision a moment later. */
export function whyChanging({ hosts }: Survey): string | undefined {
  const all = hosts.filter(isReporting).map(({ name, report }) => ({ name, ...report.declaration }));
  const latest = Math.max(...all.map(({ stamp }) => stamp?.revision ?? 0));
  const behind = all.find(({ stamp }) => stamp?.revision !== latest);
  if (behind !== undefined)
    return `host ${behind.name} has not taken revision ${latest}${behind.problem ? `: ${behind.problem}` : ''}`;
  const busy = all.find(({ isChanging }) => isChanging);
  return busy && `a rollout is under way on ${busy.name}`;
}
