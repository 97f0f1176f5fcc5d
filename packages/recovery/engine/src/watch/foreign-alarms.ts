// The pages of the other hosts. One that was sent stays open when its host is lost: the remaining hosts pass it on, do not page for its
// cause again, and the first of them announces its end.
import type { Millis } from '@reknit/base';
import { type Alarm, type HostEvidence, isReporting } from '@reknit/health';

/** After this time a page that no channel has accepted no longer keeps this host from trying. */
const SENDING_MS_MAX: Millis = 4000;

export interface Foreign {
  /** The pages that are open. */
  readonly open: readonly Alarm[];
  /** The pages that are on their way, or that a host proposes which goes before this one. */
  readonly coming: readonly Alarm[];
  /** The pages of lost hosts that this host knows at first hand. */
  readonly inherited: readonly Alarm[];
}

export interface Self {
  readonly name: string;
  readonly canPage: boolean;
}

/** Who announces the end of a lost host's page. After `done` its last report still lists it. */
type Heir = 'this host' | 'another host' | 'done';

export class ForeignAlarms {
  /** The time at which each page was first seen undelivered, by incident. */
  #sendingSince: ReadonlyMap<string, Millis> = new Map();
  #heirs: Map<string, Heir> = new Map();

  /** @param others all hosts but this one */
  look(others: readonly HostEvidence[], self: Self, now: Millis): Foreign {
    const reporting = others.filter(isReporting);
    // A host speaks for its own pages as long as it reports.
    const isOutdated = ({ of }: Alarm): boolean => of === self.name || reporting.some(({ name }) => name === of);
    const heard = reporting.flatMap(({ name, report: { alarms, canPage } }) => {
      const goesFirst = canPage === self.canPage ? name < self.name : canPage;
      return alarms.filter((alarm) => !isOutdated(alarm)).map((alarm) => ({ alarm, goesFirst, canPage }));
    });
    const sending = heard.filter(({ alarm }) => alarm.stage === 'sending').map(({ alarm }) => alarm.incident);
    this.#sendingSince = new Map(sending.map((incident) => [incident, this.#sendingSince.get(incident) ?? now]));
    const isOpen = ({ stage }: Alarm): boolean => stage === 'sent' || (stage === 'sending' && !self.canPage);
    const isOnItsWay = ({ incident }: Alarm): boolean => now - (this.#sendingSince.get(incident) ?? now) < SENDING_MS_MAX;
    const lost = others.filter((host) => !isReporting(host));
    const inherited = this.#inherit(lost, new Set(heard.filter(({ goesFirst }) => goesFirst).map(({ alarm }) => alarm.incident)));
    return {
      open: [...inherited, ...heard.map(({ alarm }) => alarm).filter(isOpen)],
      coming: heard
        .filter(({ alarm, goesFirst, canPage }) => (alarm.stage === 'proposed' ? goesFirst : canPage && isOnItsWay(alarm)))
        .map(({ alarm }) => alarm),
      inherited,
    };
  }

  /** @param taken the incidents that a host passes on which goes before this one */
  #inherit(lost: readonly HostEvidence[], taken: ReadonlySet<string>): readonly Alarm[] {
    const left = lost.flatMap(({ name, report }) =>
      (report?.alarms ?? [])
        .filter(({ stage, of }) => stage === 'sent' && of === undefined)
        .map((each) => ({ ...each, of: name })),
    );
    const heirOf = (incident: string): Heir => {
      const before = this.#heirs.get(incident) ?? 'this host';
      return before === 'this host' && taken.has(incident) ? 'another host' : before;
    };
    this.#heirs = new Map(left.map(({ incident }) => [incident, heirOf(incident)]));
    return left.filter(({ incident }) => this.#heirs.get(incident) !== 'done');
  }

  /** Forgets an inherited page. Returns true if this host is the one to announce its end. */
  end({ incident }: Alarm): boolean {
    const heir = this.#heirs.get(incident);
    this.#heirs.set(incident, 'done');
    return heir === 'this host';
  }
}
