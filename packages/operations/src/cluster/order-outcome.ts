// Decides whether an operator's order was carried out. A resolved incident only says that the subject is well, which it also is when
// the order failed and the engine, or somebody else, brought it back in another way.
import type { AgentStatus } from '@reknit/host/agent';
import { type Incident, isClosed } from '@reknit/recovery';

export type OrderKind = Exclude<NonNullable<Incident['request']>['action'], 'switchover'>;

export interface FollowedOrder {
  readonly kind: OrderKind;
  /** The incident as the agent accepted the order. */
  readonly begun: Incident;
  /** The last incident that was followed. It is another one if the first was superseded. */
  readonly ended: Incident;
  /** The subject's state afterwards, if the agent still answers. */
  readonly after: Pick<AgentStatus['subjects'][number], 'state'> | undefined;
}

const ACTIONS: Readonly<Record<OrderKind, readonly string[]>> = {
  restart: ['restart'],
  reload: ['reload'],
  repair: ['rebuild'],
  replace: ['replace', 'relocate'],
};

/** Returns why the order has not had its effect although its incident is resolved. */
export function whyUnfulfilled({ kind, begun, ended, after }: FollowedOrder): string | undefined {
  const { phase, runs } = ended;
  if (phase.kind !== 'resolved') return undefined;
  const before = begun.patient.process;
  const isSameProcess = before?.pid === phase.boot.process.pid && before.startTime === phase.boot.process.startTime;
  const own = runs.filter(({ action }) => ACTIONS[kind].includes(action));
  const wasDone = own.some(({ outcome }) => outcome !== 'failed');
  if (kind === 'restart') return wasDone || !isSameProcess ? undefined : 'it was not restarted: the same process still runs';
  if (kind === 'reload' && (!isSameProcess || after?.state === 'finished'))
    return `the reload ended the program${isSameProcess ? '' : ', and it was started again'}; declare under  reload:  a signal or a command that the process itself handles`;
  if (wasDone) return undefined;
  const detail = own.at(-1)?.detail;
  return `it is healthy, but the ${kind} was not carried out${detail === undefined ? '' : ` (${detail})`}`;
}

/** An order that is not waited for has succeeded once it has begun, unless it has failed already. */
function isFailedAtOnce(kind: OrderKind | 'approve', incident: Incident): boolean {
  // A restart of a subject that was given up continues the escalated incident.
  return kind !== 'restart' && isClosed(incident) && incident.phase.kind !== 'resolved';
}

/** Whether the incident has been resolved or, for a caller that does not wait, has not failed at once. */
export const isSuccess = (kind: OrderKind | 'approve', incident: Incident, waited: boolean): boolean =>
  waited ? incident.phase.kind === 'resolved' : !isFailedAtOnce(kind, incident);
