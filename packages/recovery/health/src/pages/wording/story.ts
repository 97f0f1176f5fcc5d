// What a page is made from, and what its rows have in common. Pure.
import { ownValue } from '@reknit/base';
import { means, type Said, say } from '@reknit/base/codes';
import type { Incident } from '@reknit/model';
import type { Recorded } from '../../account.js';
import { causeChain, type HealthCondition, nounOf, reasonIn } from '../../conditions/condition.js';
import type { HostEvidence } from '../../conditions/evidence.js';
import { type Clause, clausesOf, withRole } from './clauses.js';
import { BACKUP_PROBLEMS } from './terms.js';

export interface PageContent extends Pick<Recorded, 'rootCause' | 'facts'> {
  readonly kind: 'problem' | 'approval' | 'notice' | 'end';
  /** The wall-clock time of the page, and that of the onset. */
  readonly at: number;
  readonly since?: number | undefined;
  /** The host that sends it, on which its commands are typed. */
  readonly host?: string | undefined;
  /** An instance, or the id of a condition. */
  readonly subject: string;
  /** What it is about. A notice has no condition, and neither has what is no longer declared. */
  readonly lead?: HealthCondition | undefined;
  /** The other conditions that it speaks for. */
  readonly effects?: readonly HealthCondition[] | undefined;
  readonly conditions?: readonly HealthCondition[] | undefined;
  /** The reports of all hosts, which tell where an instance runs and what holds its repair back. */
  readonly hosts?: readonly HostEvidence[] | undefined;
  /** Why a supervisor or a failover needs a person, or the text of a notice. */
  readonly reason?: Said | undefined;
  /** The record of the repair, which tells what Reknit has done and what it plans. */
  readonly incident?: Incident | undefined;
  readonly lastWords?: string | undefined;
  readonly next?: string | undefined;
  readonly outage?: true | undefined;
  readonly isCorrection?: true | undefined;
}

/** A content, with what several rows need of it. */
export interface Story extends PageContent {
  /** The lead's deepest cause that has something to tell, if that is another condition. */
  readonly origin: HealthCondition | undefined;
  readonly lostHosts: readonly HealthCondition[];
  readonly clauses: readonly Clause[];
}

export function storyOf(content: PageContent): Story {
  const { lead, effects = [], conditions = [], reason, rootCause } = content;
  const chain = lead === undefined ? [] : causeChain(lead, conditions);
  const deepest = chain.findLast((each) => (each.rootCause ?? each.loss) !== undefined) ?? (rootCause ? lead : chain.at(-1));
  const origin = deepest === lead ? undefined : deepest;
  const lostHosts = [...new Set([...chain, ...effects])].filter(({ loss }) => loss !== undefined);
  const ofOrigin = origin && !origin.loss ? say('instance.named', { name: nounOf(origin), reason: reasonIn(origin) }) : undefined;
  // Each problem of the backup has a page of its own, and the condition tells only the first.
  const own = lead?.kind === 'backup' && reason !== undefined ? [reason] : [ofOrigin, lead && reasonIn(lead), reason];
  const left = lostHosts.flatMap((host) => partsOfLoss(host, 'left'));
  const clauses = clausesOf(...own, ...left).filter(({ code }) => lostHosts.length === 0 || code !== 'instance.host-down');
  const isAlike =
    origin === undefined &&
    lead !== undefined &&
    (lead.outage || means(reasonIn(lead), 'component.count-of-one', 'component.unfinished'));
  return { ...content, origin, lostHosts, clauses: isAlike ? withoutCommonNames(clauses) : clauses };
}

export const restartsIn = ({ incident }: PageContent): number =>
  incident?.runs.filter(({ action, endedAt }) => action === 'restart' && endedAt !== undefined).length ?? 0;

export const partsOfLoss = ({ loss }: HealthCondition, part: 'done' | 'underWay' | 'left'): readonly Said[] =>
  loss?.[part].map((text, at) => ({ text, ...loss.coded?.[part][at] })) ?? [];

/** If all instances fail alike, their names add nothing. That of a single one in a fleet tells its host. */
function withoutCommonNames(clauses: readonly Clause[]): readonly Clause[] {
  const lists = withRole(clauses, 'finding').flatMap(({ names }) => (names.length === 0 ? [] : [names.join()]));
  if (new Set(lists).size !== 1) return clauses;
  const isTelling = (names: readonly string[]): boolean => names.length === 1 && names[0]!.includes(' ');
  return clauses.map((each) => (each.names.join() === lists[0] && !isTelling(each.names) ? { ...each, names: [] } : each));
}

export function backupProblemOf({ lead, incident }: PageContent): (typeof BACKUP_PROBLEMS)['old'] | undefined {
  const kind = lead?.backup?.problem ?? (incident?.cause.kind === 'root' ? incident.cause.problem : undefined);
  return ownValue(BACKUP_PROBLEMS, kind ?? '');
}
