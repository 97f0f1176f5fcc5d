// The working state of one call of the pager. It changes neither its input nor the memory that it was given.
import type { Millis } from '@reknit/base';
import type { Coded } from '@reknit/base/codes';
import { isAboutCondition, isFinal, onWallClock, type HumanPage as Page } from '@reknit/model';
import type { HealthCondition } from '../conditions/condition.js';
import { type Alarm, type HostEvidence, isReporting } from '../conditions/evidence.js';
import { audienceOfPage, withAudience } from './audience.js';
import type { IncidentChange, PagerInput, PagerMemory } from './contract.js';
import { type PageContent, wordPage } from './page-text.js';
import { effectsOf } from './paging.js';

/** A proposal reaches the other hosts at once. This is a little less than the time until the next review. */
const PROPOSAL_MS: Millis = 400;
/** Between agents that are short of CPU it takes longer, above all through a third host. The page of an outage cannot wait for that. */
const STALLED = { latenessMs: 50, proposalMs: 3000 };

/** The fields of a page that the rules decide. The review adds its time, its sender, its text and its routing. */
export type Draft = Pick<Page, Identity> & {
  readonly [Key in Exclude<keyof Page, Identity | 'at' | 'host' | 'text'>]?: Page[Key] | undefined;
};
type Identity = 'key' | 'incident' | 'subject';
/** What the text says beyond those fields. */
export type Background = Pick<PageContent, 'kind' | 'since' | 'effects' | 'reason' | 'incident'>;

export class Review {
  readonly before: PagerMemory;
  readonly input: PagerInput;
  readonly memory: { -readonly [Key in keyof PagerMemory]: PagerMemory[Key] };
  readonly otherHosts: readonly HostEvidence[];
  /** The open pages of this host, after what has been decided so far. */
  readonly openPages: Map<string, Page>;
  /** The pages of all hosts that are open, on their way, or proposed. */
  readonly expected: Alarm[] = [];
  readonly pages: Page[] = [];
  readonly incidentChanges: IncidentChange[] = [];

  constructor(before: PagerMemory, input: PagerInput) {
    this.before = before;
    this.input = input;
    this.memory = { ...before, proposals: new Map() };
    this.otherHosts = input.hosts.filter(({ isLocal }) => isLocal !== true);
    this.openPages = new Map(input.openPages);
  }

  get canPage(): boolean {
    return this.input.channels.length > 0;
  }

  condition(id: string | undefined): HealthCondition | undefined {
    return this.input.conditions.find((each) => each.id === id);
  }

  isUsed(key: string): boolean {
    return this.input.usedKeys.has(key) || this.pages.some((page) => page.key === key);
  }

  /** Returns true once the other hosts have had the time to object. Until then the page is proposed. */
  isAgreed(wanted: Omit<Alarm, 'stage'>): boolean {
    const { now, latenessMs, isStopping } = this.input;
    const alarm: Alarm = { ...wanted, stage: 'proposed' };
    const earlier = this.before.proposals.get(alarm.incident);
    // The others could not object to the page of an outage while it was proposed as a milder one.
    const at = earlier === undefined || (alarm.isOutage && !earlier.alarm.isOutage) ? now : earlier.at;
    const isSlow = !alarm.isOutage && latenessMs > STALLED.latenessMs;
    const isAlone = isStopping || !this.otherHosts.some(isReporting);
    this.expected.push(alarm);
    if (isAlone || now - at >= (isSlow ? STALLED.proposalMs : PROPOSAL_MS)) return true;
    this.memory.proposals = new Map(this.memory.proposals).set(alarm.incident, { alarm, at });
    return false;
  }

  /** Opens the page of an incident, or follows its earlier pages. */
  page(draft: Draft, background: Background): void {
    if (!this.canPage) return;
    const earlier = this.openPages.get(draft.incident);
    const alertCode = earlier === undefined ? alertCodeOf(draft) : earlier.alertCode;
    const routed = { ...draft, alertCode, audiences: draft.audiences ?? this.#audiencesOf(draft, earlier) };
    // What was only listed stays so, until it becomes critical or needs a decision.
    const isAsSevere = routed.audiences?.at(-1)?.severity === earlier?.audiences?.at(-1)?.severity;
    const staysListed = earlier?.isListed === true && isAsSevere && background.kind !== 'approval';
    const page = this.#worded(staysListed ? { ...routed, isListed: true } : routed, background);
    this.openPages.set(page.incident, page);
    this.pages.push(page);
  }

  end({ incident, subject, verdict, code, alertCode, audiences, conditions, outage }: Omit<Draft, 'key'>): void {
    const kept = { incident, subject, verdict, code, alertCode, audiences, conditions, outage };
    const end = { ...kept, key: `${incident}/resolved`, next: `reknit incident ${incident}`, resolved: true } as const;
    this.openPages.delete(incident);
    this.pages.push(this.#worded(end, { kind: 'end' }));
  }

  #audiencesOf(draft: Draft, earlier: Page | undefined): Page['audiences'] {
    // A page of version 0.7.0 has no audience, and has gone to all channels.
    if (earlier !== undefined && earlier.audiences === undefined) return undefined;
    const { conditions, subjects } = this.input;
    return withAudience(earlier?.audiences ?? [], audienceOfPage(draft, conditions, subjects.componentOf(draft.subject)));
  }

  #worded(draft: Draft, { effects: more = [], ...background }: Background): Page {
    const { wall: at, host, hosts, conditions, incidents, subjects } = this.input;
    // A path may hold a secret that nothing tells from a word, so only `why` shows the requests of an error.
    const facts = draft.facts?.map(({ requests: _, ...fact }) => fact);
    const page = { ...withoutUndefined({ ...draft, facts }), at, host };
    const [lead, ...named] = (page.conditions ?? []).map((id) => this.condition(id));
    const effects = [...new Set([...named, ...more, ...effectsOf(lead, conditions)])].filter((each) => each !== undefined);
    const record = incidents.get(page.incident) ?? background.incident;
    // The page about a condition tells what has been done about its instances.
    const incident =
      page.resolved || (record !== undefined && !isAboutCondition(record))
        ? (background.incident ?? record)
        : incidents
            .values()
            .find((each) => lead !== undefined && !isFinal(each) && subjects.componentOf(each.subject) === lead.name);
    const since = background.since ?? (record && onWallClock(record).moments.onset);
    const content = {
      ...page,
      ...background,
      since,
      lead,
      effects,
      incident,
      hosts,
      conditions: conditions.length > 0 ? conditions : undefined,
    };
    return { ...page, text: wordPage(content) };
  }
}

const withoutUndefined = (draft: Draft): Omit<Page, 'at' | 'text'> =>
  Object.fromEntries(Object.entries(draft).filter(([, value]) => value !== undefined)) as Omit<Page, 'at' | 'text'>;

/** An alert is routed by what is wrong at the root, whichever host reports it. */
const alertCodeOf = ({ code, rootCause: cause }: Draft): string | undefined =>
  (cause?.code === 'cause.chain' ? (cause.values?.cause as Coded | undefined)?.code : undefined) ?? cause?.code ?? code;
