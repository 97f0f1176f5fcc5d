// The result of the model of health: one condition for each host, component, member and sharded keyspace, for the store, the backup
// and each host's certificates. `status`, its exit code, `why`, the metrics and the pages all read this list.
import { ownValue } from '@reknit/base';
import { type Coded, codeAndValues, type Said, say, textOf, type Wording } from '@reknit/base/codes';
import type { BaseFact, EndedRun, RootCause, ScheduledRun, SubjectNotice } from '@reknit/model';

export type ConditionKind =
  | 'host'
  | 'component'
  | 'member'
  | 'store'
  | 'keyspace'
  | 'backup'
  | 'certificates'
  | 'revision'
  | 'proxy'
  | 'agent'
  | 'schedule'
  | MachineKind;

/** A disk, a certificate that a service serves, and the memory of a component. */
const MACHINE_KINDS = ['disk', 'tls', 'memory'] as const;
export type MachineKind = (typeof MACHINE_KINDS)[number];

export const isOfMachine = ({ kind }: { readonly kind: string }): boolean => MACHINE_KINDS.some((each) => each === kind);
export const isIdOfMachine = (id: string = ''): boolean => isOfMachine({ kind: id.split('/')[0]! });

/** `unknown` means that the evidence is missing or old. */
export type ConditionState = 'ok' | 'degraded' | 'down' | 'unknown';

export interface HealthCondition extends Coded {
  /** `store`, `backup`, or the kind and the name, such as `host/a`. */
  readonly id: string;
  readonly kind: ConditionKind;
  readonly name: string;
  readonly state: ConditionState;
  readonly reason: string;
  /** The wall-clock time of the evidence, or null if there is none. */
  readonly evidenceAt: number | null;
  /** The wall-clock onset of what is wrong with a member or the instances of a component, if their hosts report one. */
  readonly since?: number;
  /** The command to type, or null if nothing is to be done. */
  readonly next: string | null;
  /** The host on which to type it, if that is not the one that answers. */
  readonly nextOn?: string;
  /** The store or a service serves nobody, as far as anybody knows. */
  readonly outage?: true;
  /** The store, a keyspace or a database serves reads, but refuses writes. */
  readonly refusesWrites?: true;
  /** It is down, but no client turns to it, as with the job of a timer. */
  readonly isBackground?: true;
  /** Nobody is paged for it: a maintenance, an orderly stop, or a start within its limit. */
  readonly expected?: true;
  /** Every instance was stopped on request, so people read `stopped` in the place of `down`. */
  readonly isStopped?: true;
  /** The id of the condition that explains this one. */
  readonly causedBy?: string;
  /** Why the instances of a component fail, if that is known. */
  readonly rootCause?: RootCause;
  /** The errors, changes, probes and waiting of the instance that has that cause, or of another one that fails. */
  readonly facts?: readonly BaseFact[];
  /** What deserves a look although the probes pass. They change no state. */
  readonly notices?: readonly SubjectNotice[];
  /** The components that it depends on, or was seen to call. */
  readonly calls?: readonly string[];
  /** An instance serves now, but crashes again and again. */
  readonly keepsCrashing?: true;
  /** Its probes pass, but its clients are seen to fail, some hosts cannot reach it, it is much worse after a change, or it keeps dropping out. */
  readonly failsClients?: true;
  /** The pairs of hosts, such as `a b`, between which a path to it is closed. */
  readonly closedLinks?: readonly string[];
  /** A database or a host has failed several times within ten minutes. `now` means that the last time was in the last half minute. */
  readonly unsteady?: 'now' | 'lately';
  /** The components that use a disk, serve a certificate, or have lost a process for memory. */
  readonly components?: readonly string[];
  /** The wall-clock time at which a disk will be full, or a certificate ends. */
  readonly endsAt?: number;
  /** The ids of the conditions whose cause names this disk, certificate or kill. Their page speaks for it. */
  readonly breaks?: readonly string[];
  /** Only a lost host has it. */
  readonly loss?: HostLoss;
  /** Only a database has these. */
  readonly roles?: readonly InstanceRole[];
  /** Why no replica would take over if the primary failed now. It is absent while there is no primary. */
  readonly whyNoFailover?: string;
  readonly coded?: { readonly whyNoFailover?: Coded | undefined };
  /** What a change of primary would lose, because it does not replicate. */
  readonly unreplicated?: readonly string[];
  /** One text for each setting whose value in force differs between the instances. */
  readonly differences?: readonly string[];
  /** What is not protected and why, such as replication that is not encrypted yet. */
  readonly notes?: readonly string[];
  /** Only the backup of a database has it. */
  readonly backup?: BackupFigures;
  /** Only a scheduled job has it. */
  readonly schedule?: ScheduleFigures;
}

/** A null stands for what there is not, or not yet. Times are those of the wall clock. */
export interface ScheduleFigures {
  readonly cron: string;
  readonly timeZone: string;
  /** It lies in the past while a run waits. */
  readonly nextAt: number | null;
  readonly running: ScheduledRun | null;
  readonly last: Omit<EndedRun, 'problem'> | null;
  readonly succeededAt: number | null;
  readonly heldBy: string | null;
}

/** What has become of everything that ran on a lost host. */
export interface HostLoss {
  /** The members and instances that it ran. */
  readonly affected: readonly string[];
  /** These three hold one clause for each repair: finished, under way, and left to a person. */
  readonly done: readonly string[];
  readonly underWay: readonly string[];
  readonly left: readonly string[];
  readonly coded?: Readonly<Record<'affected' | 'done' | 'underWay' | 'left', readonly Coded[]>>;
}

/** Returns the parts that have something to say, each with its label. */
export function describeHostLoss({
  affected,
  done,
  underWay,
  left,
}: HostLoss): readonly (readonly [label: string, text: string])[] {
  const parts = [
    ['affected', affected.join(', ')],
    ['done', done.join('; ')],
    ['under way', underWay.join('; ')],
    ['left to you', left.join('; ')],
  ] as const;
  return parts.filter(([, text]) => text !== '');
}

export const noticesAmong = (all: readonly HealthCondition[]): readonly SubjectNotice[] =>
  all.flatMap(({ notices = [] }) => notices);

/** The risks of which agents warn although their condition is ok. */
export const warningsAmong = (all: readonly HealthCondition[]): readonly string[] =>
  all.filter(({ kind, state }) => kind === 'agent' && state === 'ok').map(({ name, reason }) => `on ${name}, ${reason}`);

/** A null stands for what is not known. Times are those of the wall clock. */
export interface BackupFigures {
  readonly to: string;
  readonly encrypted: boolean;
  /** The seconds of writes that would be lost with all hosts. */
  readonly lostSeconds: number | null;
  readonly backedUpAt: number | null;
  /** When the last test restore passed, and how long it took. */
  readonly verifiedAt: number | null;
  readonly restoreSeconds: number | null;
  /** The kind of its problem, and the work that is under way. */
  readonly problem: string | null;
  readonly activity: string | null;
}

export interface InstanceRole {
  readonly subject: string;
  readonly host?: string;
  readonly role: 'primary' | 'replica' | 'starting' | 'stopped' | 'unknown';
  /** It waits for a person: its copy may hold writes that the primary lacks, or its volume is not mounted. */
  readonly isKept?: true;
  /** Only a replica has the other fields. */
  readonly isSynchronous?: boolean;
  readonly isStreaming?: boolean;
  /** What it has not applied yet, whether it has received that or not. */
  readonly lagBytes?: number;
  readonly replayBlockedBy?: string;
}

/** `degraded` means that clients are served but something is missing. */
export type Health = 'healthy' | 'degraded' | 'unavailable' | 'unreachable';

export const STORE_ID = 'store';
export const BACKUP_ID = 'backup';

export const databaseBackupId = (component: string): string => `${BACKUP_ID}/${component}`;

/** Ids are typed in commands, and the name of a mount or a certificate may have any character. */
export function conditionId(kind: ConditionKind, name: string): string {
  if (kind === 'store' || kind === 'backup') return kind;
  return `${kind}/${isOfMachine({ kind }) ? name.replace(/[^\p{L}\p{N}./:@-]/gu, '_') : name}`;
}

/** The parts of a condition that a rule decides. Those that are undefined or false are left out. */
export interface Judgement {
  readonly state: ConditionState;
  readonly reason: Said;
  readonly evidenceAt: number | undefined;
  readonly since?: number | undefined;
  readonly next?: string | undefined;
  readonly nextOn?: string | undefined;
  readonly outage?: boolean | undefined;
  readonly refusesWrites?: boolean | undefined;
  readonly failsClients?: boolean | undefined;
  readonly isBackground?: boolean | undefined;
  readonly expected?: boolean | undefined;
  readonly isStopped?: boolean | undefined;
  readonly causedBy?: string | undefined;
  readonly roles?: readonly InstanceRole[] | undefined;
  readonly whyNoFailover?: Said | undefined;
  readonly unreplicated?: readonly string[] | undefined;
  readonly differences?: readonly string[] | undefined;
  readonly notes?: readonly string[] | undefined;
}

export function conditionOf(kind: ConditionKind, name: string, judgement: Judgement): HealthCondition {
  const { state, reason, evidenceAt, next, nextOn, outage, refusesWrites, expected, causedBy, roles, whyNoFailover } = judgement;
  const { unreplicated = [], differences = [], notes = [] } = judgement;
  return {
    id: conditionId(kind, name),
    kind,
    name,
    state,
    reason: reason.text,
    code: reason.code,
    values: reason.values,
    evidenceAt: evidenceAt === undefined ? null : Math.round(evidenceAt),
    ...(judgement.since !== undefined && state !== 'ok' && { since: Math.round(judgement.since) }),
    next: next ?? null,
    ...(next === undefined || nextOn === undefined ? {} : { nextOn }),
    ...(outage === true ? { outage } : {}),
    ...(refusesWrites === true ? { refusesWrites } : {}),
    ...(judgement.failsClients === true && { failsClients: true }),
    ...(expected === true && state !== 'ok' ? { expected } : {}),
    ...(judgement.isBackground === true && state !== 'ok' && { isBackground: true }),
    ...(judgement.isStopped === true && state === 'down' && { isStopped: true }),
    ...(causedBy === undefined ? {} : { causedBy }),
    ...(roles === undefined ? {} : { roles }),
    ...(whyNoFailover === undefined
      ? {}
      : { whyNoFailover: whyNoFailover.text, coded: { whyNoFailover: codeAndValues(whyNoFailover) } }),
    ...(unreplicated.length === 0 ? {} : { unreplicated }),
    ...(differences.length === 0 ? {} : { differences }),
    ...(notes.length === 0 ? {} : { notes }),
  };
}

export const reasonIn = ({ reason, code, values }: HealthCondition): Said => ({ text: reason, code, values });

/** With members, `unavailable` speaks of the store. Without them it means that no component serves. */
export function healthOf(conditions: readonly HealthCondition[]): Health {
  if (conditions.length === 0) return 'unreachable';
  if (conditions.every(({ state }) => state === 'ok')) return 'healthy';
  const hasMembers = conditions.some(({ kind }) => kind === 'member');
  const serving = conditions.filter(({ kind }) => kind === (hasMembers ? 'store' : 'component'));
  const isLost = serving.length > 0 && serving.every(({ state }) => state === 'down' || state === 'unknown');
  return isLost ? 'unavailable' : 'degraded';
}

/** Returns the condition and its causes, ending with the root cause. */
export function causeChain(condition: HealthCondition, all: readonly HealthCondition[]): readonly HealthCondition[] {
  const chain = [condition];
  for (;;) {
    const cause = all.find(({ id }) => id === chain.at(-1)?.causedBy);
    if (cause === undefined || chain.includes(cause)) return chain;
    chain.push(cause);
  }
}

/** Returns the conditions that are not `ok`: outages first, then causes before their effects, then the warnings of the machines. */
export function problemsAmong(all: readonly HealthCondition[]): readonly HealthCondition[] {
  const rank = (condition: HealthCondition): number =>
    (condition.expected ? 1000 : 0) +
    (condition.outage ? 0 : isOfMachine(condition) ? 200 : 100) +
    causeChain(condition, all).length;
  return all.filter(({ state }) => state !== 'ok').sort((left, right) => rank(left) - rank(right));
}

/** Finds conditions by what an operator would type: an id, a name, or the name of an instance. */
export function conditionsNamed(all: readonly HealthCondition[], text: string): readonly HealthCondition[] {
  const component = text.replace(/-\d+$/, '');
  return all.filter(({ id, kind, name }) => id === text || name === text || (kind === 'component' && name === component));
}

function sayNoun({ kind, name }: Pick<HealthCondition, 'kind' | 'name'>): Wording {
  if (kind === 'component') return name;
  if (kind === 'store') return say('term.store');
  if (kind === 'backup') return name === BACKUP_ID ? say('term.backup') : say('term.backup-of', { name });
  return kind === 'revision' && name === 'fleet' ? say('term.fleet-revision') : say(`term.${kind}`, { name });
}

export const nounOf = (condition: Pick<HealthCondition, 'kind' | 'name'>): string => textOf(sayNoun(condition));

/** A disk is not down, but full. */
const STATES_BY_CODE: Readonly<Record<string, Said>> = {
  'disk.filling': say('term.disk-filling'),
  'disk.slowed': say('term.disk-filling'),
  'disk.full': say('term.disk-full'),
  'disk.low': say('term.disk-low'),
  'disk.no-inodes': say('term.disk-no-inodes'),
  'disk.read-only': say('term.disk-read-only'),
  'memory.killed': say('term.memory-short'),
  'memory.killed-often': say('term.memory-short'),
  'tls.expired': say('term.tls-expired'),
  'tls.expiring': say('term.tls-expiring'),
};

/** For example `host b is down`. */
export function sayState(condition: HealthCondition): Said {
  const [noun, { state }] = [sayNoun(condition), condition];
  const ofCode = ownValue(STATES_BY_CODE, condition.code ?? '');
  if (ofCode !== undefined) return say('term.state', { noun, state: ofCode });
  if (condition.isStopped === true) return say('term.state', { noun, state: say('term.stopped') });
  return state === 'unknown' ? say('term.state-unknown', { noun }) : say('term.state', { noun, state: say(`term.${state}`) });
}

export const describeState = (condition: HealthCondition): string => sayState(condition).text;

/** One sentence with the state, the reason and the next command. */
export function describeCondition(condition: HealthCondition): string {
  const { reason, next, nextOn } = condition;
  const isNamed = next === null || (nextOn === undefined && reason.includes(next));
  return `${describeState(condition)}: ${reason}${isNamed ? '' : `; next${nextOn === undefined ? '' : `, on ${nextOn}`}:  ${next}`}`;
}
