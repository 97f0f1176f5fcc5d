// The lines of the agent's journal, and the one function that folds them into what the agent remembers. The running
// agent and its successor use the same fold, so both remember the same.

import { type Millis, unreachable } from '@reknit/base';
import { type Coded, withCodeOfOldText } from '@reknit/base/codes';
import type { ProcessIdentity } from '@reknit/runtime';
import type { BaseFact } from '../../base-facts.js';
import type { FailedClients } from '../../client-evidence.js';
import type { ExitStatus, PastExit } from '../../facts.js';
import { type Boot, type Incident, isClosed, isFinal, isPlannedChange, sameProcess } from '../../incident.js';
import type { KeptFiles } from '../../kept-files.js';
import { further, isIncident } from '../../merge-incidents.js';
import { withCodes } from '../../old-incidents.js';
import type { RootCause } from '../../root-cause.js';
import type { RunRecord } from '../../run-record.js';
import type { ModeMark } from './marks.js';
import { FULL_BUDGET, type RestartBudget } from './marks.js';

/** Why something was done, or was not: the answer to `reknit why`. */
export interface Decision {
  readonly at: number;
  /** Only in a journal: what the wall clock showed, if it differs from `at`. */
  readonly wallAt?: number;
  readonly subject?: string;
  readonly text: string;
}

export interface PlannedStopMark {
  /** The end is in the agent's stamp. `status` shows it by the wall clock. */
  readonly until: number;
  readonly by: string;
  /** True for a stop of the whole cluster, which is void as soon as an agent starts again. */
  readonly endsWithAgent: boolean;
}

/** While a pause holds, the engine observes and says what it would do, but does not act. */
export interface PauseMark {
  /** The end is in the agent's stamp. `status` shows it by the wall clock. */
  readonly until: number;
  readonly by: string;
}

/** The scope of a pause of everything; others are a subject's name. */
export const EVERYTHING = '*';

/** The engine has given up on the subject until a human acts. */
export interface Halt extends Coded {
  readonly at: number;
  readonly reason: string;
  /** If true, it is started again with growing pauses. Otherwise only a human starts it. */
  readonly retries?: true;
  /** The limit that the last start ended for slowness had exceeded. Unless a limit is declared, the next gets twice as long. */
  readonly exceededLimitMs?: Millis;
  /** It has exited with code 0, and is declared to need no restart then. Nobody was paged. */
  readonly isFinished?: true;
}

/** What channels choose their pages by. */
export interface PageAudience {
  readonly severity: 'critical' | 'warning';
  readonly components: readonly string[];
}

/** A message to a human about an incident. */
export interface Page {
  /** The key identifies the incident and its turn, and is the same when a page is repeated. */
  readonly key: string;
  readonly at: number;
  readonly incident: string;
  readonly subject: string;
  readonly verdict?: string;
  /** The code of the condition or the failure that it reports. */
  readonly code?: string | undefined;
  /** It is the same in all pages of an incident and in its end, so a receiver can route by it. */
  readonly alertCode?: string | undefined;
  /** The cause with its evidence and the next step, if it is known. `text` names it too. */
  readonly rootCause?: RootCause;
  /** The errors, changes, probes and waiting that were seen, whatever the cause. */
  readonly facts?: readonly BaseFact[];
  /** The cause that an earlier page of this incident has named no longer holds. */
  readonly isCorrection?: true;
  /** A first line and a few labelled rows. */
  readonly text: string;
  /** The host of the agent that sends it. */
  readonly host?: string;
  /** The most telling of the subject's last log lines, without secrets. */
  readonly lastWords?: string;
  /** The command to type on that host. */
  readonly next?: string;
  /** True if the problem that an earlier page of this incident reported is over. */
  readonly resolved?: true;
  /** The ids of the conditions that it speaks for. */
  readonly conditions?: readonly string[];
  /** It reports that the store or a service serves nobody. */
  readonly outage?: true;
  /** `critical` means that users fail or data are at risk now. Channels get these three fields in the place of `audiences`. */
  readonly severity?: PageAudience['severity'];
  /** The components that its incident has concerned so far. */
  readonly components?: readonly string[];
  /** An earlier page of this incident was only a warning. */
  readonly wasWarning?: true;
  /** Those of all pages of its incident, ending with its own. */
  readonly audiences?: readonly PageAudience[] | undefined;
  /** Its only news is its audience, so it goes to the channels that have not heard of the incident. */
  readonly isWidening?: true;
  /** The first message of a watch has named it, so it goes to no channel. Its end does. */
  readonly isListed?: true;
  /** It does not end while its subject is in this state, although that counts as well. No channel gets this field. */
  readonly lastsWhile?: 'finished';
}

export interface ClockMemory {
  /** How far the wall clock is ahead of the stamps in the journal. */
  readonly skewMs: Millis;
  /** The shift to add to the times of each final incident, by id. Such a record is shared and never changes. */
  readonly shifts: Readonly<Record<string, Millis>>;
}

export type JournalEntry =
  | { readonly kind: 'agent-started'; readonly at: number; readonly process: ProcessIdentity }
  | { readonly kind: 'mark'; readonly at: number; readonly subject: string; readonly mark: PlannedStopMark | null }
  /** This is written only after the wall clock was set. */
  | { readonly kind: 'clock'; readonly clock: ClockMemory }
  /** The optional fields are unchanged if absent. */
  | {
      readonly kind: 'budget';
      readonly subject: string;
      readonly budget: RestartBudget;
      readonly slowestStartMs?: Millis;
      readonly runs?: RunRecord | null;
      readonly files?: KeptFiles;
      readonly clients?: FailedClients | null;
    }
  | { readonly kind: 'pause'; readonly at: number; readonly scope: string; readonly pause: PauseMark | null }
  | { readonly kind: 'mode'; readonly at: number; readonly scope: string; readonly mark: ModeMark | null }
  /** A page that must be delivered at least once. `paged` follows once it was. Versions up to 0.7.0 also wrote `held` ones. */
  | { readonly kind: 'page'; readonly page: Page & { readonly held?: true } }
  | { readonly kind: 'paged'; readonly key: string }
  /** Without `hasFinished`, a halt with `isFinished` sets it, and any other leaves it unchanged. */
  | { readonly kind: 'halt'; readonly subject: string; readonly halt: Halt | null; readonly hasFinished?: boolean }
  /** Whether a movable subject runs on this host, according to the last answer of a quorum. */
  | { readonly kind: 'placed'; readonly subject: string; readonly isHere: boolean; readonly filesOn?: string | undefined }
  /** In a condensed journal this replaces the lines that recorded the exits. */
  | { readonly kind: 'exits'; readonly subject: string; readonly exits: readonly PastExit[] }
  /** It has passed a soak, so earlier exits no longer count against it. */
  | { readonly kind: 'sound'; readonly at: number; readonly subject: string }
  /** This is synced before the action. `incident` is absent for a start that repairs nothing. */
  | {
      readonly kind: 'intent';
      readonly at: number;
      readonly subject: string;
      readonly token: string;
      readonly incident?: string;
      readonly attempt: number;
    }
  | {
      readonly kind: 'launched';
      readonly at: number;
      readonly subject: string;
      readonly token: string;
      readonly process: ProcessIdentity;
    }
  | { readonly kind: 'living'; readonly at: number; readonly subject: string; readonly boot: Boot }
  | {
      readonly kind: 'gone';
      readonly at: number;
      readonly subject: string;
      readonly process: ProcessIdentity;
      readonly exit?: ExitStatus;
      readonly planned: boolean;
    }
  | { readonly kind: 'incident'; readonly incident: Incident }
  /** The host that now runs the subject finishes the incident, so this agent is done with it. */
  | { readonly kind: 'handed-over'; readonly id: string }
  | { readonly kind: 'published'; readonly id: string; readonly change: number }
  | { readonly kind: 'decision'; readonly decision: Decision };

/** The entries that change what is remembered of one subject. */
export type SubjectEntry = Extract<JournalEntry, { readonly subject: string }>;

const KINDS: ReadonlySet<unknown> = new Set<JournalEntry['kind']>([
  'agent-started',
  'mark',
  'clock',
  'budget',
  'pause',
  'mode',
  'page',
  'paged',
  'halt',
  'placed',
  'exits',
  'sound',
  'intent',
  'launched',
  'living',
  'gone',
  'incident',
  'handed-over',
  'published',
  'decision',
]);

/** Checks that a line can be folded. Lines are written by this program only, so their kind vouches for their parts. */
export const isJournalEntry = (value: unknown): value is JournalEntry =>
  typeof value === 'object' &&
  value !== null &&
  'kind' in value &&
  KINDS.has(value.kind) &&
  (value.kind !== 'incident' || ('incident' in value && isIncident(value.incident)));

/** Gives a line of a version up to 0.4.0 its codes. */
export function withCodesOfEntry<Entry extends JournalEntry>(entry: Entry): Entry {
  if (entry.kind === 'incident') return { ...entry, incident: withCodes(entry.incident) };
  return entry.kind === 'halt' && entry.halt ? { ...entry, halt: withCodeOfOldText(entry.halt, entry.halt.reason) } : entry;
}

export interface SubjectMemory {
  readonly mark: PlannedStopMark | undefined;
  readonly budget: RestartBudget;
  /** The slowest successful start, or 0 if none was slow enough to raise the start limit. */
  readonly slowestStartMs: Millis;
  /** The recent exits, newest last. */
  readonly exits: readonly PastExit[];
  readonly halt: Halt | undefined;
  /** It has exited with code 0 since everything was last stopped, whatever became of later runs. */
  readonly hasFinished: boolean;
  /** Only a job that has begun has this. */
  readonly runs?: RunRecord | undefined;
  /** What it has been seen to keep on this host. */
  readonly files?: KeptFiles | undefined;
  readonly clients?: FailedClients | undefined;
  /** This is undefined if the subject cannot move, or if its host is not known yet. */
  readonly isHere: boolean | undefined;
  /** The other host on which it keeps files, in case the store loses that record. */
  readonly filesOn?: string | undefined;
  /** A start whose outcome is not known until `process` or `boot` says so. */
  readonly intent: { readonly token: string; readonly at: number } | undefined;
  /** The last process known to be this subject's, unless its end is known. */
  readonly process: ProcessIdentity | undefined;
  readonly boot: Boot | undefined;
}

export interface Memory {
  readonly subjects: Map<string, SubjectMemory>;
  /** The pauses by scope. An expired one stays until the next one of its scope. */
  readonly pauses: Map<string, PauseMark>;
  /** The modes by scope, including expired ones. */
  readonly modes: Map<string, ModeMark>;
  /** The undelivered pages by key, oldest first. */
  readonly pages: Map<string, Page>;
  /** The last page of each incident whose end has not been announced, by incident. */
  readonly unresolvedPages: Map<string, Page>;
  /** The keys of the pages so far, oldest first. */
  readonly pageKeys: Set<string>;
  /** The incidents by id, oldest first. */
  readonly incidents: Map<string, Incident>;
  /** The highest change of each incident that the store is known to hold. */
  readonly published: Map<string, number>;
  readonly decisions: Decision[];
  clock: ClockMemory;
}

/** This machine keeps this many closed incidents of about 8 kB each. Older ones are only in the store. */
const CLOSED_INCIDENTS_MAX = 100;
/** So many of them may be orders that have gone as planned, even if failures are dropped for that. */
const KEPT_ORDERS_MIN = 20;
/** This is enough to explain the last hours, and takes about 40 kB. */
const DECISIONS_MAX = 200;
/** A human who has missed this many pages will read the list of incidents anyway. */
const PAGES_MAX = 50;
/** Each takes about 500 bytes. Beyond this limit the end of the oldest is not announced. */
const UNRESOLVED_PAGES_MAX = 200;
/** This is more than the open incidents of a host can have. A page whose key is forgotten comes once more, with the same key. */
const PAGE_KEYS_MAX = 5000;
/** No fault class counts more exits than this. */
export const EXITS_MAX = 16;

const BLANK: SubjectMemory = {
  mark: undefined,
  budget: FULL_BUDGET,
  slowestStartMs: 0,
  exits: [],
  halt: undefined,
  hasFinished: false,
  isHere: undefined,
  intent: undefined,
  process: undefined,
  boot: undefined,
};

export const emptyMemory = (): Memory => ({
  subjects: new Map(),
  pauses: new Map(),
  modes: new Map(),
  pages: new Map(),
  unresolvedPages: new Map(),
  pageKeys: new Set(),
  incidents: new Map(),
  published: new Map(),
  decisions: [],
  clock: { skewMs: 0, shifts: {} },
});

export const recall = (memory: Memory, subject: string): SubjectMemory => memory.subjects.get(subject) ?? BLANK;

export function remember(memory: Memory, entry: JournalEntry): void {
  if ('subject' in entry) return void memory.subjects.set(entry.subject, withEntry(recall(memory, entry.subject), entry));
  switch (entry.kind) {
    case 'agent-started':
      applySkew(memory);
      return forgetMarksOfAgent(memory);
    case 'clock':
      memory.clock = entry.clock;
      return;
    case 'pause':
      if (entry.pause === null) memory.pauses.delete(entry.scope);
      else memory.pauses.set(entry.scope, entry.pause);
      return;
    case 'mode':
      if (entry.mark === null) memory.modes.delete(entry.scope);
      else memory.modes.set(entry.scope, entry.mark);
      return;
    case 'page':
      // A held page was never sent. The pager finds its reason again in the incident.
      return entry.page.held ? void memory.pageKeys.delete(entry.page.key) : rememberPage(memory, entry.page);
    case 'paged':
      memory.pages.delete(entry.key);
      return rememberKey(memory, entry.key);
    case 'incident':
      return rememberIncident(memory, entry.incident);
    case 'handed-over':
      memory.incidents.delete(entry.id);
      memory.published.delete(entry.id);
      return;
    case 'published':
      // The store may answer after the incident was forgotten here.
      if (!memory.incidents.has(entry.id)) return;
      memory.published.set(entry.id, Math.max(entry.change, memory.published.get(entry.id) ?? 0));
      return;
    case 'decision':
      memory.decisions.push(entry.decision);
      if (memory.decisions.length > DECISIONS_MAX) memory.decisions.shift();
      return;
    default:
      return unreachable(entry);
  }
}

/** The shortest journal that leads to the same memory. */
export function condense(memory: Memory): JournalEntry[] {
  const { clock } = memory;
  const entries: JournalEntry[] = clock.skewMs !== 0 || Object.keys(clock.shifts).length > 0 ? [{ kind: 'clock', clock }] : [];
  for (const [scope, pause] of memory.pauses) entries.push({ kind: 'pause', at: 0, scope, pause });
  for (const [scope, mark] of memory.modes) entries.push({ kind: 'mode', at: 0, scope, mark });
  for (const key of memory.pageKeys) if (isOfOpenIncident(memory, key)) entries.push({ kind: 'paged', key });
  for (const page of memory.unresolvedPages.values()) entries.push({ kind: 'page', page }, { kind: 'paged', key: page.key });
  for (const page of memory.pages.values()) entries.push({ kind: 'page', page });
  for (const [subject, known] of memory.subjects) entries.push(...condenseSubject(subject, known));
  for (const incident of memory.incidents.values()) entries.push({ kind: 'incident', incident });
  for (const [id, change] of memory.published) entries.push({ kind: 'published', id, change });
  for (const decision of memory.decisions) entries.push({ kind: 'decision', decision });
  return entries;
}

function condenseSubject(subject: string, known: SubjectMemory): JournalEntry[] {
  const { mark, budget, slowestStartMs, exits, halt, hasFinished, isHere, intent, process, boot } = known;
  const entries: JournalEntry[] = [{ kind: 'budget', subject, budget, ...(slowestStartMs > 0 ? { slowestStartMs } : {}) }];
  if (known.runs !== undefined) entries.push({ kind: 'budget', subject, budget, runs: known.runs });
  if (known.files !== undefined) entries.push({ kind: 'budget', subject, budget, files: known.files });
  if (known.clients !== undefined) entries.push({ kind: 'budget', subject, budget, clients: known.clients });
  if (isHere !== undefined) entries.push({ kind: 'placed', subject, isHere, filesOn: known.filesOn });
  if (exits.length > 0) entries.push({ kind: 'exits', subject, exits });
  if (mark !== undefined) entries.push({ kind: 'mark', at: 0, subject, mark });
  if (boot !== undefined) entries.push({ kind: 'living', at: 0, subject, boot });
  if (boot !== undefined && process === undefined)
    entries.push({ kind: 'gone', at: 0, subject, process: boot.process, planned: true });
  if (boot === undefined && process !== undefined) entries.push({ kind: 'launched', at: 0, subject, token: '', process });
  // The halt comes after the entries that would void it.
  if (hasFinished !== (halt?.isFinished === true)) entries.push({ kind: 'halt', subject, halt: halt ?? null, hasFinished });
  else if (halt !== undefined) entries.push({ kind: 'halt', subject, halt });
  if (intent !== undefined) entries.push({ kind: 'intent', at: intent.at, subject, token: intent.token, attempt: 0 });
  return entries;
}

/** This is pure, so that a supervisor can see its own entries before they are written. */
export function withEntry(known: SubjectMemory, entry: SubjectEntry): SubjectMemory {
  switch (entry.kind) {
    case 'mark':
      return {
        ...known,
        mark: entry.mark ?? undefined,
        halt: undefined,
        hasFinished: known.hasFinished && !entry.mark?.endsWithAgent,
      };
    case 'budget':
      return {
        ...known,
        budget: entry.budget,
        slowestStartMs: entry.slowestStartMs ?? known.slowestStartMs,
        ...(entry.runs !== undefined && { runs: entry.runs ?? undefined }),
        ...(entry.files && { files: entry.files }),
        ...(entry.clients !== undefined && { clients: entry.clients ?? undefined }),
      };
    case 'halt':
      return {
        ...known,
        halt: entry.halt ?? undefined,
        hasFinished: entry.hasFinished ?? entry.halt?.isFinished ?? known.hasFinished,
      };
    case 'placed':
      return { ...known, isHere: entry.isHere, filesOn: entry.filesOn };
    case 'exits':
      return { ...known, exits: entry.exits };
    case 'sound':
      return { ...known, budget: FULL_BUDGET, exits: [] };
    case 'intent':
      return { ...known, intent: { token: entry.token, at: entry.at } };
    case 'launched': {
      // An adoption is noted as a launch too, and then the boot stays what it was.
      const boot = sameProcess(known.boot?.process, entry.process) ? known.boot : undefined;
      return { ...known, intent: undefined, process: entry.process, boot };
    }
    case 'living':
      return { ...known, halt: undefined, intent: undefined, process: entry.boot.process, boot: entry.boot };
    case 'gone':
      return withEnd(known, entry);
    default:
      return unreachable(entry);
  }
}

/** A process whose end is noted twice, by an agent that died in between, has ended once. */
function withEnd(known: SubjectMemory, { process, planned, at, exit }: Extract<JournalEntry, { kind: 'gone' }>): SubjectMemory {
  if (!sameProcess(known.process, process)) return known;
  if (planned) return { ...known, process: undefined };
  const past: PastExit = exit === undefined ? { at } : { at, exit };
  return { ...known, process: undefined, exits: [...known.exits, past].slice(-EXITS_MAX) };
}

/** If no page can be delivered for long, the oldest are dropped. `reknit incidents` still shows their content. */
function rememberPage(memory: Memory, page: Page): void {
  memory.pages.set(page.key, page);
  rememberKey(memory, page.key);
  if (page.resolved) memory.unresolvedPages.delete(page.incident);
  else memory.unresolvedPages.set(page.incident, page);
  for (const key of [...memory.pages.keys()].slice(0, -PAGES_MAX)) memory.pages.delete(key);
  for (const id of [...memory.unresolvedPages.keys()].slice(0, -UNRESOLVED_PAGES_MAX)) memory.unresolvedPages.delete(id);
}

function rememberKey({ pageKeys }: Memory, key: string): void {
  pageKeys.add(key);
  if (pageKeys.size > PAGE_KEYS_MAX) pageKeys.delete(pageKeys.values().next().value!);
}

function isOfOpenIncident({ incidents, unresolvedPages }: Memory, key: string): boolean {
  const id = key.slice(0, key.lastIndexOf('/'));
  const incident = incidents.get(id);
  return unresolvedPages.has(id) || (incident !== undefined && !isFinal(incident));
}

function forgetMarksOfAgent(memory: Memory): void {
  for (const [subject, known] of memory.subjects)
    if (known.mark?.endsWithAgent) memory.subjects.set(subject, { ...known, mark: undefined });
}

function rememberIncident(memory: Memory, incident: Incident): void {
  const known = memory.incidents.get(incident.id);
  memory.incidents.set(incident.id, known === undefined ? incident : further(incident, known));
  const closed = [...memory.incidents.values()].filter(isClosed);
  if (closed.length <= CLOSED_INCIDENTS_MAX) return;
  // The runs of an hourly job must not push out the failures.
  const orders = closed.filter(isPlannedChange).slice(0, -KEPT_ORDERS_MIN);
  for (const old of [...new Set([...orders, ...closed])].slice(0, closed.length - CLOSED_INCIDENTS_MAX)) {
    memory.incidents.delete(old.id);
    memory.published.delete(old.id);
  }
}

/** Shifts the remembered times by the noted skew (see clock-shift.ts). A second call changes nothing. */
function applySkew(memory: Memory): void {
  const { skewMs, shifts } = memory.clock;
  if (skewMs === 0) return;
  const later = <Timed extends { readonly until: number }>(timed: Timed): Timed => ({ ...timed, until: timed.until + skewMs });
  for (const [scope, pause] of memory.pauses) memory.pauses.set(scope, later(pause));
  for (const [scope, { mode, by }] of memory.modes)
    if (typeof mode === 'object') memory.modes.set(scope, { mode: later(mode), by });
  for (const [subject, known] of memory.subjects)
    memory.subjects.set(subject, {
      ...known,
      mark: known.mark && later(known.mark),
      budget: { ...known.budget, lastAt: known.budget.lastAt + skewMs },
      exits: known.exits.map((exit) => ({ ...exit, at: exit.at + skewMs })),
    });
  for (const [index, decision] of memory.decisions.entries())
    memory.decisions[index] = { wallAt: decision.at, ...decision, at: decision.at + skewMs };
  const final = [...memory.incidents.values()].filter(isFinal);
  memory.clock = { skewMs: 0, shifts: Object.fromEntries(final.map(({ id }) => [id, (shifts[id] ?? 0) + skewMs])) };
}
