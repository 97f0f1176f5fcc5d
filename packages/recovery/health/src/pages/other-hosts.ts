// The pages of the other hosts. A page that was sent stays open when its host is lost: the remaining hosts pass it on, do not page
// for its cause again, and the first of them announces its end.
import type { Millis } from '@reknit/base';
import { type Alarm, isReporting } from '../conditions/evidence.js';
import type { Heir } from './contract.js';
import type { Review } from './review.js';

/** After this time a page that no channel has accepted no longer keeps this host from trying. */
const SENDING_MS_MAX: Millis = 4000;

interface OtherAlarms {
  /** The pages that are open, including the inherited ones. */
  readonly open: readonly Alarm[];
  /** The pages that are on their way, or that a host proposes which goes before this one. */
  readonly coming: readonly Alarm[];
  /** The pages of lost hosts that this host knows at first hand. */
  readonly inherited: readonly Alarm[];
}

export function alarmsOfOthers(review: Review): OtherAlarms {
  const { before, memory } = review;
  const { host, now } = review.input;
  const reporting = review.otherHosts.filter(isReporting);
  // A host speaks for its own pages as long as it reports.
  const isOutdated = ({ of }: Alarm): boolean => of === host || reporting.some(({ name }) => name === of);
  const heard = reporting.flatMap(({ name, report: { alarms, canPage } }) => {
    const goesFirst = canPage === review.canPage ? name < host : canPage;
    return alarms.filter((alarm) => !isOutdated(alarm)).map((alarm) => ({ alarm, goesFirst, canPage }));
  });
  const sending = heard.filter(({ alarm }) => alarm.stage === 'sending').map(({ alarm }) => alarm.incident);
  memory.sendingSince = new Map(sending.map((incident) => [incident, before.sendingSince.get(incident) ?? now]));
  const isOpen = ({ stage }: Alarm): boolean => stage === 'sent' || (stage === 'sending' && !review.canPage);
  const isOnItsWay = ({ incident }: Alarm): boolean => now - (memory.sendingSince.get(incident) ?? now) < SENDING_MS_MAX;
  const inherited = inherit(review, new Set(heard.filter(({ goesFirst }) => goesFirst).map(({ alarm }) => alarm.incident)));
  return {
    open: [...inherited, ...heard.map(({ alarm }) => alarm).filter(isOpen)],
    coming: heard
      .filter(({ alarm, goesFirst, canPage }) => (alarm.stage === 'proposed' ? goesFirst : canPage && isOnItsWay(alarm)))
      .map(({ alarm }) => alarm),
    inherited,
  };
}

/** @param taken the incidents that a host passes on which goes before this one */
function inherit({ before, memory, otherHosts }: Review, taken: ReadonlySet<string>): readonly Alarm[] {
  const left = otherHosts
    .filter((host) => !isReporting(host))
    .flatMap(({ name, report }) =>
      (report?.alarms ?? [])
        .filter(({ stage, of }) => stage === 'sent' && of === undefined)
        .map((each) => ({ ...each, of: name })),
    );
  const heirOf = (incident: string): Heir => {
    const heir = before.heirs.get(incident) ?? 'this host';
    return heir === 'this host' && taken.has(incident) ? 'another host' : heir;
  };
  memory.heirs = new Map(left.map(({ incident }) => [incident, heirOf(incident)]));
  return left.filter(({ incident }) => memory.heirs.get(incident) !== 'done');
}
