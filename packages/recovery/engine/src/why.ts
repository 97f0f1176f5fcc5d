// Answers why something was done or not done. It shows the last decisions or, if there are none, since when all has been
// quiet.

import { means, type Said } from '@reknit/base/codes';
import {
  blamesOn,
  causeChain,
  conditionsNamed,
  describeBlame,
  describeBriefly,
  describeCondition,
  type EngineStatus,
  type HealthCondition,
  noticesAmong,
  problemsAmong,
  type SubjectStatus,
  stateOf,
  troubledCallees,
} from '@reknit/health';
import type { BaseFact, LogEnd, RootCause, SubjectNotice } from '@reknit/model';
import {
  BACKUP_SUBJECT,
  type Decision,
  decisionOnWallClock,
  EVERYTHING,
  formatSeconds,
  type Incident,
  isPlannedChange,
  keepsHost,
  type Memory,
  onWallClock,
  sayKeptFiles,
} from '@reknit/model';
import { describeMaintenance, restraintsIn } from '@reknit/repair';

export interface SubjectExamination {
  readonly subject: string;
  readonly rootCause?: RootCause | undefined;
  readonly facts?: readonly BaseFact[] | undefined;
  readonly logEnds?: readonly LogEnd[] | undefined;
  readonly newErrors?: readonly string[] | undefined;
  readonly ruledOut?: string | undefined;
  /** The facts that could not be collected. */
  readonly unavailable: readonly string[];
}

export interface Why {
  readonly at: number;
  readonly subject?: string;
  /** The situation in one sentence for each subject, or for the whole. */
  readonly now: readonly string[];
  /** The same for people, without what the root causes say. It is absent if no agent answers. */
  readonly brief?: readonly string[];
  /** The decisions, oldest first. */
  readonly decisions: readonly Decision[];
  readonly incidents: readonly Incident[];
  /** The conditions of the subject and their causes, or of the whole fleet. */
  readonly conditions?: readonly HealthCondition[];
  readonly notices?: readonly SubjectNotice[];
  /** What holds back the repairs on this host. */
  readonly restraints?: readonly (Said & { readonly subject: string })[];
  /** The named instances of this host, examined for this answer. */
  readonly examinations?: readonly SubjectExamination[];
}

/** A person can read this many entries without scrolling. */
const SHOWN_MAX = 20;
const UNDETECTED = 'no failure has been detected so far';

interface Known {
  readonly memory: Memory;
  readonly status: EngineStatus;
  readonly at: number;
  /** The agent's start, in its stamp like `at`. */
  readonly since: number;
  /** How far the wall clock is ahead of the stamp. The default is 0. */
  readonly skewMs?: number;
  /** An agent without a store misses no controller. */
  readonly hasStore: boolean;
  readonly conditions: readonly HealthCondition[];
  /** The condition that the subject belongs to, if this agent supervises it. */
  readonly conditionId: string | undefined;
  /** The member of a private store. It is left out while all is well with it, unless it is asked about. */
  readonly privateMember?: string | undefined;
  readonly examinations?: readonly SubjectExamination[] | undefined;
  /** Whether anything asks the subject for an answer. */
  readonly isProbed: (subject: string) => boolean;
}

export function whyOf(known: Known, subject?: string): Why {
  const { memory, at, since } = known;
  const named = subject === undefined ? known.conditions : conditionsNamed(known.conditions, known.conditionId ?? subject);
  const broken = brokenBy(named, known.conditions);
  const instancesOf = (component: HealthCondition): readonly string[] =>
    known.status.subjects.flatMap((each) => (conditionsNamed([component], each.subject).length > 0 ? each.subject : []));
  // The answer about the whole has all conditions anyway.
  const asked = subject === undefined ? [] : named;
  const blames = blamesOn(asked, known.conditions, instancesOf);
  const callers = blames.map(({ caller }) => caller);
  const callees = asked.flatMap((each) => troubledCallees(each, known.conditions));
  const ofMachine = problemsAmong(known.conditions).filter(({ components }) =>
    asked.some(({ kind, name }) => kind === 'component' && components?.includes(name)),
  );
  const conditions = [
    ...new Set(
      [...named, ...broken, ...callers, ...callees, ...ofMachine].flatMap((condition) => causeChain(condition, known.conditions)),
    ),
  ];
  // The name of a component or of a condition stands for all that belongs to it.
  const isWhole = known.conditionId === undefined || known.conditionId === `component/${subject}`;
  const belongs = (of: string): boolean => isWhole && conditionsNamed(named, of).length > 0;
  const hidden = isUneventful(known, known.privateMember) ? known.privateMember : undefined;
  const concerns = (of: string | undefined): boolean =>
    of === undefined || (subject === undefined ? of !== hidden : of === subject || belongs(of));
  const decisions = memory.decisions.filter((decision) => concerns(decision.subject)).slice(-SHOWN_MAX);
  const incidents = [...memory.incidents.values()].filter((incident) => concerns(incident.subject)).slice(-SHOWN_MAX);
  const lastNews = Math.max(since, decisions.at(-1)?.at ?? 0, incidents.at(-1)?.phase.at ?? 0);
  // It does not advise a question that this answer covers.
  const isCovered = (name: string | undefined): boolean =>
    name === subject ||
    (subject !== undefined &&
      concerns(name) &&
      known.status.subjects.some((each) => each.subject === name && stateOf(each) !== 'elsewhere'));
  const names = [subject, ...known.status.subjects.map((each) => each.subject)];
  const covered = names.filter(isCovered).map((name) => (name === undefined ? 'reknit why' : `reknit why ${name}`));
  const unasked = conditions.map((each) =>
    each.nextOn === undefined && covered.includes(each.next ?? '') ? { ...each, next: null } : each,
  );
  const describe = (form: Form): readonly string[] => [
    ...broken.map(describeSuspicion),
    ...blames.map(describeBlame),
    ...asked.flatMap((each) => describeCallees(each, known.conditions)),
    ...(subject === undefined ? [] : known.status.subjects.filter((each) => concerns(each.subject)).flatMap(describeStay)),
    ...situation({ ...known, conditions: unasked }, { concerns, covered }, at - lastNews, form),
    ...(known.status.subjects.some(({ isOwned }) => isOwned)
      ? asked.flatMap((each) => describeCalls(each, known.conditions))
      : []),
  ];
  const restraints = known.status.subjects.filter((each) => concerns(each.subject)).flatMap(restraintsOf);
  return {
    at: at + (known.skewMs ?? 0),
    ...(subject === undefined ? {} : { subject }),
    now: describe('full'),
    brief: describe('brief'),
    decisions: decisions.map(decisionOnWallClock),
    incidents: incidents.map((incident) => onWallClock(incident)),
    conditions,
    notices: noticesAmong(conditions),
    ...(restraints.length > 0 && { restraints }),
  };
}

/** Nobody has declared the calls of a unit or a container, so the answer tells what was seen. */
function describeCalls({ name, calls = [] }: HealthCondition, all: readonly HealthCondition[]): readonly string[] {
  const callers = all.flatMap((each) => (each.calls?.includes(name) ? each.name : []));
  const parts = [
    ...(callers.length > 0 ? [`is called by ${callers.toSorted().join(', ')}`] : []),
    ...(calls.length > 0 ? [`calls ${calls.toSorted().join(', ')}`] : []),
  ];
  return parts.length === 0 ? [] : [`${name} ${parts.join(', and ')}`];
}

/** Returns the other components whose failure is put down to a change of one of these. */
const brokenBy = (changed: readonly HealthCondition[], all: readonly HealthCondition[]): readonly HealthCondition[] =>
  problemsAmong(all).filter(
    (each) =>
      !changed.includes(each) &&
      changed.some(({ kind, name }) => kind === 'component' && name === each.rootCause?.change?.component),
  );

const describeSuspicion = ({ name, rootCause }: HealthCondition): string =>
  `a change of ${rootCause?.change?.component} is suspected of breaking ${name}`;

function describeCallees(caller: HealthCondition, all: readonly HealthCondition[]): readonly string[] {
  const names = troubledCallees(caller, all).map(({ name }) => name);
  return names.length === 0 ? [] : [`${caller.name}: it runs, but may be affected by ${names.join(', ')}, which it relies on`];
}

/** An instance of a lost host has its files among the reasons that hold it back. */
const describeStay = ({ subject, files, isMovable, heldBy }: SubjectStatus): readonly string[] =>
  isMovable && keepsHost(files) && heldBy === undefined
    ? [`${subject} does not move, because ${sayKeptFiles(subject, files).text}`]
    : [];

const isQuiet = ({ incident, escalated, heldBy, slow }: SubjectStatus): boolean =>
  (incident ?? escalated ?? heldBy ?? slow) === undefined;

const isUneventful = ({ status, memory, at }: Known, name: string | undefined): boolean =>
  status.subjects.some((each) => each.subject === name && stateOf(each) === 'running' && isQuiet(each)) &&
  [...memory.incidents.values()].every((each) => each.subject !== name || isPlannedChange(each)) &&
  restraintsIn(memory, at).every(({ scope }) => scope !== name);

const restraintsOf = ({ subject, heldBy = [], coded }: SubjectStatus): NonNullable<Why['restraints']> =>
  heldBy.map((text, at) => ({ subject, text, ...coded?.heldBy?.[at] }));

type Form = 'full' | 'brief';

interface Scope {
  readonly concerns: (subject: string) => boolean;
  /** The commands that would only repeat this answer. */
  readonly covered: readonly string[];
}

function situation(known: Known, { concerns, covered }: Scope, quietMs: number, form: Form): string[] {
  const { status, hasStore, conditions } = known;
  const subjects = status.subjects.filter(({ subject }) => concerns(subject));
  const isInOrder = (each: SubjectStatus): boolean =>
    ['running', 'finished'].includes(stateOf(each)) || (stateOf(each) === 'elsewhere' && subjects.length > 1);
  const unquiet = subjects.filter((each) => !isQuiet(each) || !isInOrder(each));
  const restraints = restraintsOn(known, concerns);
  const ofBackup = status.open
    .filter(({ subject }) => subject === BACKUP_SUBJECT && concerns(subject))
    .map(describeBackupIncident);
  const problems = problemsAmong(conditions).filter(({ id }) => id !== BACKUP_SUBJECT || ofBackup.length === 0);
  if (unquiet.length + ofBackup.length + problems.length > 0) {
    const unwell = unquiet.map((each) => ({
      ...each,
      record: known.memory.incidents.get(each.incident ?? each.escalated ?? ''),
    }));
    const told =
      form === 'brief'
        ? [...describeBriefly(problems, unwell), ...ofBackup]
        : [...unquiet.map((each) => describeSubject(each, covered)), ...ofBackup, ...problems.map(describeCondition)];
    return [...restraints, ...(hasStore ? alone(status) : []), ...told];
  }
  if (subjects.length === 0 && conditions.length > 0) return [...restraints, ...conditions.map(describeCondition)];
  if (subjects.length === 0 && concerns(BACKUP_SUBJECT) && status.subjects.length > 0) return ['backup: no incident is open'];
  const databases = conditions.filter(({ roles, backup }) => (roles ?? backup) !== undefined).map(describeCondition);
  const doubts = describeDoubts(known, subjects);
  const quiet = `all quiet for ${formatSeconds(quietMs)}: ${describeQuiet(subjects, known)}`;
  return [...restraints, ...databases, ...(doubts.length > 0 ? doubts : [quiet])];
}

/** The judge finds these subjects running, but the same answer shows signs of trouble, so it must not call them quiet. */
function describeDoubts(
  { conditions, examinations = [], isProbed }: Known,
  subjects: readonly SubjectStatus[],
): readonly string[] {
  const notices = noticesAmong(conditions);
  const showing = (kind: BaseFact['kind']): readonly string[] =>
    examinations
      .filter(({ facts = [] }) => facts.some((each) => each.kind === kind && !each.isCalm))
      .map(({ subject }) => subject);
  const logging = [
    ...subjects.filter(({ health }) => means(health?.reason, 'instance.logs-errors')).map(({ subject }) => subject),
    ...notices.filter(({ kind }) => kind === 'error-surge').map(({ subject }) => subject),
    ...showing('error'),
  ];
  const isUnprobed = (name: string): boolean => subjects.some(({ subject }) => subject === name) && !isProbed(name);
  const doubts: readonly (readonly [names: readonly string[], text: string])[] = [
    // An examination can find a cause before enough probes have failed.
    [
      examinations.flatMap(({ subject, rootCause }) => (rootCause === undefined ? [] : subject)),
      `a cause was found, but ${UNDETECTED}`,
    ],
    [logging.filter(isUnprobed), 'new errors are being logged, and no probe checks whether it serves'],
    [logging, `new errors are being logged, but ${UNDETECTED}`],
    [
      [...showing('probe'), ...notices.flatMap(({ subject, isWeak }) => (isWeak ? [] : subject))],
      `there are signs of trouble, but ${UNDETECTED}`,
    ],
    [showing('unchecked'), `the examination did not finish, and ${UNDETECTED}`],
  ];
  return doubts.flatMap(([names, text], at) => {
    const untold = new Set(names.filter((name) => doubts.slice(0, at).every(([earlier]) => !earlier.includes(name))));
    return untold.size === 0 ? [] : `${[...untold].join(', ')}: ${text}`;
  });
}

function describeQuiet(subjects: readonly SubjectStatus[], { isProbed }: Known): string {
  const named = (text: string, isMeant: (each: SubjectStatus) => boolean): string[] => {
    const names = subjects.filter(isMeant).map(({ subject }) => subject);
    return names.length === 0 ? [] : [`${names.join(', ')} ${text}`];
  };
  const isUnprobed = (each: SubjectStatus): boolean => stateOf(each) === 'running' && !isProbed(each.subject);
  const parts = [
    ...named('running and answering', (each) => stateOf(each) === 'running' && isProbed(each.subject)),
    ...named('serving', (each) => isUnprobed(each) && each.health?.clients === 'serves'),
    ...named('running, not probed', (each) => isUnprobed(each) && each.health?.clients !== 'serves'),
    ...named('finished with exit code 0', (each) => stateOf(each) === 'finished'),
  ];
  return parts.join('; ') || 'everything runs on other hosts';
}

/** Without a controller, actions that need a quorum wait. This is mentioned only if something else is wrong. */
const alone = ({ controller }: EngineStatus): string[] =>
  controller === undefined
    ? ['no controller is known, because the store does not serve this agent: only local restarts happen']
    : [];

/** Describes the restraints that keep the engine from acting at all. */
function restraintsOn({ status, memory, at }: Known, concerns: (subject: string) => boolean): string[] {
  const { killSwitch } = status;
  const thrown =
    killSwitch === undefined || killSwitch.state === 'absent'
      ? []
      : [
          `only observing: the kill switch ${killSwitch.path} ${killSwitch.state === 'present' ? 'is present' : 'cannot be read'}`,
        ];
  const set = restraintsIn(memory, at).filter(({ scope }) => scope === EVERYTHING || concerns(scope));
  const spoken = set.map((restraint) => {
    const { scope, mode, until = at, by, command } = restraint;
    if (command === 'pause') return describeMaintenance(restraint, at).text;
    const what = mode === 'maintenance' ? `in maintenance for another ${formatSeconds(until - at)}` : `in mode ${mode}`;
    return `${scope === EVERYTHING ? 'everything' : scope} is ${what}, set by ${by}`;
  });
  return [...thrown, ...spoken, ...(status.unsharedRestraints === undefined ? [] : [status.unsharedRestraints])];
}

const describeBackupIncident = ({ id, subject, phase }: Incident): string =>
  `${subject}: ${'reason' in phase ? phase.reason : phase.kind}; next:  reknit incident ${id}`;

function describeSubject(
  { subject, state, summary = state, escalated, next }: SubjectStatus,
  covered: readonly string[],
): string {
  const command = next ?? (escalated === undefined ? undefined : `reknit incident ${escalated}`);
  return `${subject}: ${summary}${command === undefined || covered.includes(command) || summary.includes(command) ? '' : `; next:  ${command}`}`;
}
