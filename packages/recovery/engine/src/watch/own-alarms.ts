// Lists the pages that this host has open. The journal holds them, so the next agent neither repeats one nor forgets its end.

import type { Alarm, Pager } from '@reknit/health';
import { BACKUP_ID, causeChain, conditionId, type HealthCondition, STORE_ID } from '@reknit/health';
import { BACKUP_SUBJECT, isAboutCondition, isAboutOutage, isClosed, isFinal } from '@reknit/model';
import type { HostContext } from '../host-context.js';

export type Scope = Pick<Alarm, 'conditions' | 'isOutage'>;

export function ownAlarms(host: HostContext, pager: Pager, conditions: readonly HealthCondition[]): readonly Alarm[] {
  const { unresolvedPages } = host.journal.memory;
  const paged = [...unresolvedPages.values()]
    // An alarm ends with its condition, so a page that names its own end is none.
    .filter(({ held, lastsWhile }) => held !== true && lastsWhile === undefined)
    .map((page): Alarm => {
      const { incident, subject, alertCode, audiences } = page;
      // A page of an earlier version names no conditions.
      const scope = page.conditions && { conditions: page.conditions, isOutage: page.outage === true };
      return {
        incident,
        subject,
        alertCode,
        audiences,
        ...(scope ?? scopeOf(host, subject, conditions)),
        stage: pager.stageOf(page),
      };
    });
  // Without a channel, the incident that waits for a person is all there is.
  const unpaged = host
    .incidents()
    .filter((incident) => isClosed(incident) && !isFinal(incident) && !unresolvedPages.has(incident.id))
    .filter((incident) => isAboutCondition(incident) || !pager.hasChannels)
    .map((incident): Alarm => {
      const { id, subject } = incident;
      const scope = isAboutCondition(incident)
        ? { conditions: [subject], isOutage: isAboutOutage(incident) }
        : scopeOf(host, subject, conditions);
      return { incident: id, subject, ...scope, stage: 'sending' };
    });
  return [...paged, ...unpaged].filter((alarm) => alarm.conditions.length > 0);
}

/** Returns the id of the condition that a supervised subject, or the backup, belongs to. */
export function conditionIdOf(host: HostContext, subject: string): string | undefined {
  // The incident of a failover has its component as the subject.
  if (host.roles.reports().some(({ component }) => component === subject)) return conditionId('component', subject);
  if (!host.supervisors.has(subject)) return subject === BACKUP_SUBJECT ? BACKUP_ID : undefined;
  const { condition } = host.role(subject);
  return conditionId(condition, condition === 'member' ? subject : host.policy(subject).group);
}

/** Returns what a page about the subject speaks for. That of a member also reports the loss of the store. */
export function scopeOf(host: HostContext, subject: string, conditions: readonly HealthCondition[]): Scope {
  const own = conditionIdOf(host, subject);
  const condition = conditions.find(({ id }) => id === own);
  const isStoreLost = conditions.some(({ id, outage }) => id === STORE_ID && outage === true);
  // The page speaks for the dependency that it blames, and so for that one's other callers and for its lost host.
  if (
    condition?.rootCause?.blamed !== undefined &&
    condition.causedBy === conditionId('component', condition.rootCause.blamed.name)
  ) {
    const lost = causeChain(condition, conditions).flatMap(({ id, loss }) => (loss === undefined ? [] : id));
    return { conditions: [condition.id, condition.causedBy, ...lost], isOutage: condition.outage === true };
  }
  if (condition?.kind !== 'member' || !isStoreLost)
    return { conditions: own === undefined ? [] : [own], isOutage: condition?.outage === true };
  const members = conditions.filter(({ kind, state }) => kind === 'member' && state !== 'ok');
  return { conditions: [STORE_ID, ...members.map(({ id }) => id)], isOutage: true };
}
