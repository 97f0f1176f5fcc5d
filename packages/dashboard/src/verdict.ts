// Turns the conditions into the page's first answers: is all well, what is wrong, and which incident deals with it.

import type { HealthCondition, IncidentRow, Overview } from '@reknit/operations/dashboard-api';
import type { Text } from './text/chinese.js';
import { clausesOf, translated } from './text/coded.js';
import { type Tone, WORK } from './text/states.js';
import { t } from './text/translate.js';

export const problemsOf = ({ problems, conditions }: Overview): HealthCondition[] =>
  problems.flatMap((id) => conditions.find((condition) => condition.id === id) ?? []);

export const approvalsOf = ({ open }: Overview): IncidentRow[] => open.filter(({ phase }) => phase.kind === 'awaiting-approval');

const NAMES: Readonly<Record<HealthCondition['kind'], Text>> = {
  store: 'The store',
  backup: 'The backup',
  host: 'Host {name}',
  member: 'Member {name}',
  component: 'Component {name}',
  schedule: 'The job {name}',
  keyspace: 'Keyspace {name}',
  certificates: 'TLS on {name}',
  agent: 'The agent on {name}',
  proxy: 'The proxy on {name}',
  revision: 'The revision of the fleet',
  disk: 'The disk of {name}',
  tls: 'The certificate of {name}',
  memory: 'The memory of {name}',
};

const SENTENCES: Readonly<Record<HealthCondition['state'], Text>> = {
  ok: '{what} is OK',
  degraded: '{what} is degraded',
  down: '{what} is down',
  unknown: '{what} is in an unknown state',
};

export const nameOf = ({ kind, name, backup }: HealthCondition): string =>
  t(backup ? 'The backup of {name}' : NAMES[kind], { name });

const wordsOf = ({ kind, state, isStopped }: HealthCondition): Text =>
  ['disk', 'tls', 'memory'].includes(kind) ? '{what} needs attention' : isStopped ? '{what} is stopped' : SENTENCES[state];

const sentenceOf = (condition: HealthCondition): string =>
  condition.refusesWrites
    ? t('{what} refuses writes', { what: nameOf(condition) })
    : t(wordsOf(condition), { what: nameOf(condition) });

/** Its state is ok, but the judge has counted the errors in its log. */
export const logsErrors = ({ code }: HealthCondition): boolean => code === 'component.logs-errors';

export function verdictOf(overview: Overview): { readonly tone: Tone; readonly title: string } {
  if (overview.health === 'healthy') {
    const logging = overview.conditions.find(logsErrors);
    if (logging === undefined) return { tone: 'ok', title: t('All is well') };
    return { tone: 'warn', title: t('{what} keeps logging new errors', { what: nameOf(logging) }) };
  }
  const [first] = problemsOf(overview);
  const isOutage = overview.health !== 'degraded' || first?.outage || first?.refusesWrites;
  return { tone: isOutage ? 'bad' : 'warn', title: first === undefined ? t('Degraded') : sentenceOf(first) };
}

/** The open incident that is about this condition. Those of its processes come first, because they hold the repair. */
export function incidentOf({ open, hosts }: Overview, { id, kind, name }: HealthCondition): IncidentRow | undefined {
  const subjects = hosts
    .flatMap((host) => host.subjects)
    .filter(({ component }) => (kind === 'store' ? component === undefined : kind === 'component' && component === name))
    .map(({ subject }) => subject);
  // The subject of a failover is the component itself.
  if (kind === 'member' || kind === 'component') subjects.push(name);
  if (kind === 'keyspace') subjects.push('shards');
  const repairs = open.filter(({ subject }) => subjects.includes(subject));
  return (
    repairs.find(({ phase }) => phase.kind === 'awaiting-approval') ?? repairs[0] ?? open.find(({ subject }) => subject === id)
  );
}

/** The incident of a condition only pages, so it is always escalated. Returns the incident that holds its repair, if there is one. */
export function repairOf(
  overview: Overview,
  { subject, phase }: Pick<IncidentRow, 'subject' | 'phase'>,
): IncidentRow | undefined {
  const condition = phase.kind === 'escalated' ? overview.conditions.find((each) => each.id === subject) : undefined;
  const repair = condition && incidentOf(overview, condition);
  return repair?.subject === subject ? undefined : repair;
}

/** Returns the lost host that this condition is, or that explains it. */
export function lostHostOf({ conditions }: Overview, id: string): HealthCondition | undefined {
  const chain = new Set([id]);
  for (const link of chain) {
    const condition = conditions.find((each) => each.id === link);
    if (condition?.loss !== undefined) return condition;
    if (condition?.causedBy !== undefined) chain.add(condition.causedBy);
  }
  return undefined;
}

/** Says what Reknit does about an incident. That of a condition is escalated because it has paged, not because Reknit gave up. */
export function workOn(
  overview: Overview,
  { subject, phase, verdict, rootCause }: Pick<IncidentRow, 'subject' | 'phase' | 'verdict' | 'rootCause'>,
): string {
  const name = { name: subject };
  if (verdict === 'fenced' && phase.kind === 'detected') return t('{name} starts again when the store confirms its host', name);
  const own = overview.hosts.flatMap(({ subjects }) => subjects).find((each) => each.subject === subject);
  if (phase.kind === 'planned' && own?.status?.process && rootCause?.confidence === 'confirmed' && !rootCause.restartCures)
    return t('Not restarting {name} for now, because the cause lies outside it', name);
  const isDue = ['detected', 'diagnosed', 'planned', 'recovering'].includes(phase.kind);
  if (isDue && own?.heldBy !== undefined)
    return t('The repair of {name} is held back: {reason}', { ...name, reason: translated(own.heldBy, own.coded?.heldBy) });
  // An agent of 0.7.0 reports a pause, but no restraint.
  if (phase.kind === 'planned' && own?.isPaused) return t('The repair of {name} is paused', name);
  if (phase.kind !== 'escalated' || !overview.conditions.some(({ id }) => id === subject)) return t(WORK[phase.kind], name);
  return clausesOf(lostHostOf(overview, subject)?.loss, 'underWay').join('; ') || t('Reported. Reknit keeps watching it');
}
