// Refuses a command that would lose something of a database by a stop or by a change of primary, or names what it gives up.

import { say } from '@reknit/base/codes';
import { addConfirm, describeLoss } from '@reknit/failover';
import { type HealthEvidence, type SubjectStatus, stateIn } from '@reknit/health';
import type { AgentConnection } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { OperationError } from '../../common/operation-error.js';
import { askAgent } from '../agent/agent-request.js';
import { queryAgent } from '../agent/query-agent.js';
import { declaredAt, type Site } from '../agent/site.js';

export const describeUnreplicated = (component: string, text: string): string =>
  `warning: ${say('change.unreplicated', { name: component, lost: text }).text}`;

const describeUnsaved = (subject: string, why: string): string =>
  `warning: ${subject} cannot save its latest writes, because ${why}; fix that before its stop.grace ends, or they are lost`;

type Stopped = readonly string[] | 'the host';

export interface StopOrder {
  /** After a `restart` the instances return at once. With `stop-fleet` no replica stays that could be promoted. */
  readonly kind: 'restart' | 'stop' | 'stop-fleet';
  /** A signal or a shutdown asks for it, or `--force` does, so it is not refused. */
  readonly isForced?: boolean | undefined;
  /** The databases that may give up what does not replicate. */
  readonly confirm?: readonly string[] | undefined;
}

/** Returns the warnings for a command that stops these components or instances on this host. @throws OperationError */
export async function databaseWarnings(site: Site | undefined, stopped: Stopped, order: StopOrder): Promise<readonly string[]> {
  if (site === undefined || stopped.length === 0) return [];
  const instances = instancesAmong(declaredAt(site)?.components ?? [], stopped);
  if (instances.length === 0) return [];
  const { kind, isForced = false, confirm = [] } = order;
  const mayLose = instances.some(({ successors }) => kind !== 'stop-fleet' && successors.length > 0);
  const wanted = mayLose && !isForced ? { inspects: true, withEvidence: kind === 'stop' } : {};
  // An agent that is just exiting must not fail the command.
  const read = (agent: AgentConnection) => agent.status(wanted).catch(() => undefined);
  const status = typeof site === 'string' ? (await queryAgent(site, read)).answer : await askAgent(site, undefined, read);
  const subjects = status?.subjects ?? [];
  const isStoppedHere = (name: string): boolean =>
    subjects.some(({ subject }) => subject === name) && instances.some(({ subject }) => subject === name);
  return instances.flatMap(({ component, subject, successors }) => {
    const own = subjects.find((each) => each.subject === subject);
    const ofUnsaved = warningsOfUnsaved(own, isForced);
    const isReplaced = successors.some((each) => !isStoppedHere(each) && !isStoppedOnRequest(each, status?.evidence));
    if (kind === 'stop-fleet' || !isReplaced || own?.isPrimary !== true || own.unreplicated === undefined) return ofUnsaved;
    if (kind === 'restart' && own.keepsUnreplicated === true)
      return [...ofUnsaved, say('change.restart-in-place', { subject, kept: own.unreplicated.join(', and ') }).text];
    if (isForced || confirm.includes(component))
      return [...ofUnsaved, ...own.unreplicated.map((text) => describeUnreplicated(component, text))];
    throw new OperationError(
      `nothing was stopped: ${subject} is the primary, and ${describeLoss(component, own.unreplicated)}`,
      addConfirm([component]),
    );
  });
}

const isStoppedOnRequest = (name: string, evidence: HealthEvidence | undefined): boolean =>
  (evidence?.hosts ?? []).some(({ report }) =>
    report?.subjects.some((each) => each.subject === name && (stateIn(each) === 'stopped' || report.isStopping)),
  );

const instancesAmong = (components: readonly ProcessComponent[], stopped: Stopped) =>
  components
    .flatMap(({ name: component, replication: { peers = [], neverPromote = [] } = {} }) =>
      peers.map(({ subject }) => ({
        component,
        subject,
        successors: peers.flatMap((each) => (each.subject === subject || neverPromote.includes(each.name) ? [] : each.subject)),
      })),
    )
    .filter(({ component, subject }) => stopped === 'the host' || stopped.includes(component) || stopped.includes(subject));

/** @throws OperationError unless the stop is forced */
function warningsOfUnsaved(own: SubjectStatus | undefined, isForced: boolean): readonly string[] {
  if (own?.whyUnsaved === undefined) return [];
  if (isForced) return [describeUnsaved(own.subject, own.whyUnsaved)];
  const { text } = say('change.unsaved-writes', { subject: own.subject, reason: own.whyUnsaved, pid: own.process?.pid });
  throw new OperationError(`nothing was stopped: ${text}`, undefined);
}
