// This file compares the recovery engine's incident records with the fault that was really injected: was the diagnosis right,
// was the fault repaired or correctly escalated, and was everything else left alone? Drills on real processes and simulated runs
// both use it.
import type { FaultName, Incident, Verdict } from '@reknit/model';

/** The expected reaction of the recovery engine, which is not told about the fault. */
export interface Expectation {
  /** The name of the fault in reports. */
  readonly kind: string;
  /** The right diagnosis. 'silence' means no incident at all, or one that ends for lack of evidence. */
  readonly right: FaultName | 'silence';
  /**
   * The expected response. With 'escalate' the engine leaves the subject down and asks a human, and verifies it once it was
   * started by hand. With 'outlast' it can only limit the harm; the incident must end well once the cause is gone, whether or
   * not a human was asked.
   */
  readonly response: 'heal' | 'outlast' | 'escalate' | 'nothing';
  /** The fault affects other subjects too, so their correctly diagnosed incidents are not false alarms. */
  readonly spreads?: 'to others';
  /** Further diagnoses that are right for those other subjects. */
  readonly alsoRight?: readonly FaultName[];
}

export type Diagnosed = Verdict | 'silence';

export interface Handling {
  readonly diagnosedAs: Diagnosed;
  readonly rightlyNamed: boolean;
  /** The incidents that belong to the fault, oldest first. */
  readonly incidents: readonly Incident[];
  /** The incident that is judged, if there is one. */
  readonly decisive: Incident | undefined;
  /** The number of repair steps taken on subjects that had no fault. */
  readonly falseActions: number;
  readonly objections: readonly string[];
}

/** @param incidents All incidents opened since the fault, of any subject, in the order of their arrival. */
export function judgeHandling(fault: Expectation, victim: string, incidents: readonly Incident[]): Handling {
  const ofFault = fault.right === 'silence' ? [] : incidents.filter((incident) => isOfFault(fault, victim, incident));
  const others = incidents.filter((incident) => !ofFault.includes(incident));
  const decisive = ofFault.findLast(({ subject }) => subject === victim) ?? ofFault.at(-1);
  const diagnosedAs = fault.right === 'silence' ? nameOf(others.at(-1)) : nameOf(decisive);
  // A dependant needs no repair if its dependency recovers in time. Then only the diagnosis is judged.
  const spared = fault.response === 'outlast' && decisive !== undefined && decisive.subject !== victim;
  const rightlyNamed = spared ? isRightOfOthers(fault, diagnosedAs) : isRight(fault, diagnosedAs);
  const falseActions = others.reduce((sum, { runs }) => sum + runs.length, 0);
  const objections = [
    ...(rightlyNamed ? [] : [`${fault.kind} of ${victim} was diagnosed as ${diagnosedAs}`]),
    ...responseObjections(fault, ofFault),
    ...(falseActions === 0 ? [] : [`${falseActions} false action${falseActions === 1 ? '' : 's'}: ${namesOf(others)}`]),
    ...others.filter(isFalseAlarm).map(({ id, diagnosis }) => `false alarm: incident ${id}, ${diagnosis?.verdict}`),
  ];
  return { diagnosedAs, rightlyNamed, incidents: ofFault, decisive, falseActions, objections };
}

/** An incident belongs to the fault if it is the victim's, or a correctly diagnosed one of another affected subject. */
const isOfFault = (fault: Expectation, victim: string, incident: Incident): boolean =>
  incident.subject === victim || (fault.spreads === 'to others' && isRightOfOthers(fault, nameOf(incident)));

const isRightOfOthers = (fault: Expectation, diagnosedAs: Diagnosed): boolean =>
  isRight(fault, diagnosedAs) || (fault.alsoRight as readonly Diagnosed[] | undefined)?.includes(diagnosedAs) === true;

/** A transient fault may be gone before it is verified. */
const isDone = (response: Expectation['response'], kind: Incident['phase']['kind']): boolean =>
  kind === 'resolved' || (response === 'outlast' && kind === 'expired');

function responseObjections({ response }: Expectation, incidents: readonly Incident[]): readonly string[] {
  if (response === 'nothing') return [];
  const unresolved = incidents.filter(({ phase }) => !isDone(response, phase.kind));
  const escalated = incidents.some(({ history }) => history.some(({ phase }) => phase === 'escalated'));
  return [
    ...unresolved.map(({ id, phase }) => `incident ${id} ended as ${phase.kind}, not resolved`),
    ...(escalated && response === 'heal' ? ['a human was asked, though it could be healed'] : []),
    ...(!escalated && response === 'escalate' ? ['no human was asked, though it could not be healed'] : []),
  ];
}

/** An incident that ended before it had a diagnosis counts as silence. */
const nameOf = (incident: Incident | undefined): Diagnosed =>
  incident === undefined ? 'silence' : (incident.diagnosis?.verdict ?? 'not-enough-evidence');

const isRight = ({ right }: Expectation, diagnosedAs: Diagnosed): boolean =>
  right === diagnosedAs || (right === 'silence' && diagnosedAs === 'not-enough-evidence');

const isFalseAlarm = ({ diagnosis, runs }: Incident): boolean =>
  runs.length === 0 && diagnosis !== undefined && diagnosis.verdict !== 'not-enough-evidence';

const namesOf = (incidents: readonly Incident[]): string =>
  incidents
    .filter(({ runs }) => runs.length > 0)
    .map(({ id, runs }) => `${id} (${runs.map(({ action }) => action).join(', ')})`)
    .join(', ');
