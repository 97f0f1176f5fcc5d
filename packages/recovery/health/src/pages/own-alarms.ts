// Describes the open pages of this host as the other hosts see them, and says which conditions a page about a subject speaks for.

import type { HumanPage as Page } from '@reknit/model';
import { isAboutCondition, isAboutOutage, isClosed, isFinal } from '@reknit/model';
import { causeChain, conditionId, STORE_ID } from '../conditions/condition.js';
import type { Alarm } from '../conditions/evidence.js';
import type { Review } from './review.js';

export type Scope = Pick<Alarm, 'conditions' | 'isOutage'>;

export const scopeFields = ({ conditions, isOutage }: Scope): Pick<Page, 'conditions' | 'outage'> => ({
  ...(conditions.length > 0 && { conditions }),
  ...(isOutage && { outage: true }),
});

export function ownAlarms(review: Review): readonly Alarm[] {
  const { openPages, input } = review;
  const paged = [...openPages.values()]
    // An alarm ends with its condition, so a page that names its own end is none.
    .filter(({ lastsWhile }) => lastsWhile === undefined)
    .map((page): Alarm => {
      const { incident, subject, alertCode, audiences, conditions, outage } = page;
      // A notice names no conditions.
      const scope = conditions === undefined ? scopeOf(review, subject) : { conditions, isOutage: outage === true };
      const isSent = input.openPages.get(incident) === page && input.isDelivered(page);
      return { incident, subject, alertCode, audiences, ...scope, stage: isSent ? 'sent' : 'sending' };
    });
  // Without a channel, the incident that waits for a person is all there is.
  const unpaged = [...input.incidents.values()]
    .filter((incident) => isClosed(incident) && !isFinal(incident) && !openPages.has(incident.id))
    .filter((incident) => isAboutCondition(incident) || !review.canPage)
    .filter(({ id }) => !review.incidentChanges.some((change) => change.kind === 'resolve' && change.id === id))
    .map((incident): Alarm => {
      const { id, subject } = incident;
      const scope = isAboutCondition(incident)
        ? { conditions: [subject], isOutage: isAboutOutage(incident) }
        : scopeOf(review, subject);
      return { incident: id, subject, ...scope, stage: 'sending' };
    });
  const opened = review.incidentChanges.flatMap((change): readonly Alarm[] => {
    if (change.kind !== 'open' || review.canPage) return [];
    const { id: subject, outage } = change.condition;
    return [{ incident: change.id, subject, conditions: [subject], isOutage: outage === true, stage: 'sending' }];
  });
  return [...paged, ...unpaged, ...opened].filter((alarm) => alarm.conditions.length > 0);
}

/** Returns what a page about the subject speaks for. The page of a member also reports the loss of the store. */
export function scopeOf(review: Review, subject: string): Scope {
  const { conditions, subjects } = review.input;
  const own = subjects.conditionIdOf(subject);
  const condition = review.condition(own);
  const blamed = condition?.rootCause?.blamed;
  // The page speaks for the dependency that it blames, and so for the other callers and the lost host of that dependency.
  if (blamed !== undefined && condition?.causedBy === conditionId('component', blamed.name)) {
    const lost = causeChain(condition, conditions).flatMap(({ id, loss }) => (loss === undefined ? [] : id));
    return { conditions: [condition.id, condition.causedBy, ...lost], isOutage: condition.outage === true };
  }
  if (condition?.kind !== 'member' || review.condition(STORE_ID)?.outage !== true)
    return { conditions: own === undefined ? [] : [own], isOutage: condition?.outage === true };
  const members = conditions.filter(({ kind, state }) => kind === 'member' && state !== 'ok');
  return { conditions: [STORE_ID, ...members.map(({ id }) => id)], isOutage: true };
}
