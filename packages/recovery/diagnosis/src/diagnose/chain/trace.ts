// Follows a failure from its symptom to its root. The host of the symptom asks every question itself, and an agent that answers
// asks nobody, so a circle of dependencies cannot become a circle of requests. It has no clock, and no I/O but `ask`.
import type { Millis } from '@reknit/base';
import { codeAndValues, joined, means, type Said, say } from '@reknit/base/codes';
import type { CauseEvidence, ChainLink, RootCause } from '@reknit/model';
import { isSkewed } from '../causes/catalogue/host.js';
import { explanationOf, system } from '../causes/cause-entry.js';
import { mechanismBeside, withBlame } from './blame.js';
import { type Consumer, changeOf, compareWithSiblings, consumerOf, OF_CALLERS, wrongClockAmong } from './comparisons.js';
import { type ChainEnd, chainEndOf } from './last-program.js';
import {
  endsUnseen,
  faultBetween,
  generalFixOf,
  isAbout,
  isInServersWords,
  isSpecific,
  type Link,
  leadsToFollow,
  nameOf,
  refusedLoginOf,
  stopOf,
  strengthOf,
  symptomOf,
  troubleMsOf,
  unknownBehind,
  usesAny,
  type Witness,
} from './links.js';
import { failedRequestsOf, rejectedStatementsOf, repeatedLineOf } from './repeated-errors.js';
import { afterRestartOf } from './restarted-callee.js';
import { mayFollowChange, reachOf, type Scene, suspectsIn } from './suspects.js';
import type { Lead, Place, Question, Testimony } from './testimony.js';

/** These bound what one failure costs the fleet. */
const DEPTH_MAX = 6;
const QUESTIONS_MAX = 20;
const BRANCHES_MAX = 6;
const SIBLINGS_MAX = 2;
const NEIGHBOURS_MAX = 12;
const UNSEEN_MAX = 3;
const NOTES_MAX = 3;

/** A difference from the healthy siblings says more than these. */
const UNEXPLAINED: ReadonlySet<unknown> = new Set(['cause.new-error.unknown', 'cause.new-error.rejected', 'cause.chain.failing']);

export interface Fleet {
  readonly places: readonly Place[];
  /** It never rejects: that a host does not answer is a testimony too. */
  ask(place: Place, question: Question): Promise<Testimony>;
  /** Returns the instances that are connected to this one at the moment, as far as their hosts answer. */
  usersOf?(place: Place): Promise<readonly Lead[]>;
}

interface Path {
  /** From the symptom to the root. */
  readonly witnesses: readonly Witness[];
  readonly cause: RootCause;
  /** The one whose words the cause has. */
  readonly teller: Witness;
  readonly isFirm: boolean;
  /** It might go on into a callee that was not examined in time. */
  readonly isCutShort?: boolean;
}

const summaryOf = (cause: RootCause): Said => ({ text: cause.summary, ...codeAndValues(cause) });
const rootOf = ({ witnesses }: Path): Witness => witnesses.at(-1)!;
/** An instance that was killed and serves again explains less than any fault that lasts. */
const isOver = (path: Path): boolean => path.cause.name === 'signalled' && rootOf(path).signs.state === 'passing';
const rankOf = (path: Path): number =>
  (isOver(path) ? 2 : 8 * Number(path.isFirm) + 4 * Number(isSpecific(path.cause))) +
  2 * Number(rootOf(path).signs.state === 'failing') +
  Number(path.cause.confidence === 'confirmed');

export interface TraceResult extends ChainEnd {
  /** It is undefined if the other instances add nothing to the origin's own cause. */
  readonly cause: RootCause | undefined;
  /** The databases and possible callers that were asked on the off chance, and in vain. What they show is no part of this failure. */
  readonly unrelated: readonly string[];
}

export const traceFailure = (origin: Witness, agoMs: Millis, fleet: Fleet): Promise<TraceResult> =>
  new Trace(origin, agoMs, fleet).run();

class Trace {
  readonly #origin: Witness;
  readonly #agoMs: Millis;
  readonly #fleet: Fleet;
  readonly #tried: Set<string> = new Set();
  /** Those that were asked whether they call the root, and do not. */
  readonly #strangers: Set<string> = new Set();
  readonly #asked: Map<string, Promise<Witness>> = new Map();

  constructor(origin: Witness, agoMs: Millis, fleet: Fleet) {
    this.#origin = origin;
    this.#agoMs = agoMs;
    this.#fleet = fleet;
    this.#asked.set(origin.place.subject, Promise.resolve(origin));
  }

  async run(): Promise<TraceResult> {
    const paths = await this.#pathsFrom([this.#origin]);
    const linked = paths.flatMap(({ witnesses }) => witnesses.map(({ place }) => place.subject));
    const all = await Promise.all(this.#asked.values());
    const called = all.flatMap(({ leads }) => leads.map(({ subject }) => subject));
    const unrelated = [...this.#tried.difference(new Set([...linked, ...called]))];
    const heard = all.filter(({ place }) => !unrelated.includes(place.subject));
    const { cause, consumer } = await this.#explain(paths, heard);
    const path = paths[0]?.witnesses ?? [this.#origin];
    const { places } = this.#fleet;
    return {
      cause,
      unrelated: [...unrelated, ...this.#strangers],
      ...chainEndOf({ path, heard, cause, consumer: consumer?.component, places, agoMs: this.#agoMs }),
    };
  }

  async #explain(
    [path, ...others]: readonly Path[],
    heard: readonly Witness[],
  ): Promise<{ cause?: RootCause; consumer?: Consumer | undefined }> {
    const origin = this.#origin;
    const root = path === undefined ? origin : rootOf(path);
    const clock = origin.signs.ownCause === 'shows' ? undefined : wrongClockAmong(heard);
    const isSettled = path?.cause.confidence === 'confirmed' && isSpecific(path.cause);
    const found = isSettled ? path.cause : (clock ?? path?.cause);
    const [siblings, consumer] = await Promise.all([this.#siblingsOf(root), found && this.#consumerOf(root, found)]);
    const compared = compareWithSiblings(root, siblings);
    const isUnknown = found === undefined || UNEXPLAINED.has(found.code);
    const mechanism =
      isUnknown && !root.signs.isPartial && compared.cause ? { ...compared.cause, evidence: found?.evidence ?? [] } : found;
    const { witnesses = [origin], teller = origin, isFirm = true } = path ?? {};
    const failing = showsItself(root, mechanism) ? root : teller;
    const scene: Scene = {
      path: witnesses,
      failing,
      cause: mechanism,
      heard: mayFollowChange(mechanism) ? await this.#withNeighbours(failing) : [],
      consumer: consumer?.component,
      agoMs: this.#agoMs,
      isPartial: failing.signs.isPartial === true || path?.isCutShort === true,
    };
    const suspects = suspectsIn(scene);
    const cause = suspects[0] ? mechanismBeside(suspects[0], scene) : mechanism;
    if (cause === undefined) return {};
    const notes = [...compared.evidence, ...(isSpecific(cause) ? [] : notesOn(heard, witnesses))];
    if (root === origin && cause === origin.cause && notes.length + suspects.length === 0 && consumer === undefined) return {};
    const second = others.find((each) => isIndependent(each, root, cause));
    const more = [
      consumer?.told,
      second && say('cause.chain.second', { instance: nameOf(second.teller), cause: summaryOf(second.cause) }),
    ].filter((each) => each !== undefined);
    return {
      cause: withBlame(describePath({ witnesses, teller, isFirm, cause }, more, notes), suspects, scene, siblings),
      consumer,
    };
  }

  /** Returns all who were heard, and asks the jobs and the other users of the same services for their changes. */
  async #withNeighbours(failing: Witness): Promise<readonly Witness[]> {
    const heard = await Promise.all(this.#asked.values());
    if (this.#origin.timeline === undefined || failing.absence !== undefined) return heard;
    const reach = reachOf(failing, heard);
    const near = this.#fleet.places
      .filter(({ component }) => !heard.some(({ place, timeline }) => place.component === component && (timeline || !place.job)))
      .filter(
        ({ job, isServing, component, calls }) => job || (isServing && [component, ...calls].some((name) => reach.has(name))),
      )
      .filter(
        (place, at, all) =>
          !place.standsFor && (place.job || all.findIndex(({ component }) => component === place.component) === at),
      )
      .sort((a, b) => Number(a.job === undefined) - Number(b.job === undefined));
    const asked = near.slice(0, NEIGHBOURS_MAX).map(async (place) => ({
      ...(await this.#fleet.ask(place, { subject: place.subject, agoMs: this.#agoMs, caller: 'fails', about: 'changes' })),
      place,
    }));
    return [...heard, ...(await Promise.all(asked))];
  }

  /** Returns the best path first. @param trail the witnesses so far, of which the last is looked at */
  async #pathsFrom(trail: readonly Witness[]): Promise<readonly Path[]> {
    const caller = trail.at(-1)!;
    const stop = trail.length > 1 ? stopOf(caller, this.#fleet.places) : undefined;
    if (stop !== undefined) return [{ witnesses: trail, cause: stop, teller: caller, isFirm: true }];
    const leads = leadsToFollow(caller).filter(({ subject }) => !trail.some(({ place }) => place.subject === subject));
    const heard = leads.slice(0, trail.length < DEPTH_MAX ? BRANCHES_MAX : 0).map(async (lead) => {
      const callee = await this.#hear(lead.subject, caller.signs.isWaiting ? 'waits' : 'fails', troubleMsOf(caller, this.#agoMs));
      return callee === undefined
        ? []
        : { link: { caller, lead, callee }, paths: await this.#pathsThrough({ caller, lead, callee }, trail) };
    });
    const branches = (await Promise.all(heard)).flat();
    const deeper = branches.flatMap(({ paths }) => paths).sort((a, b) => rankOf(b) - rankOf(a));
    const [outlived] = branches.flatMap(({ link }) =>
      deeper.every((path) => rootOf(path) === link.callee) ? (afterRestartOf(link, this.#agoMs) ?? []) : [],
    );
    if (outlived !== undefined) return [{ witnesses: trail, cause: outlived, teller: caller, isFirm: true }];
    if (deeper.length > 0) return deeper.slice(0, BRANCHES_MAX);
    const unlinked = await this.#pathToUnseenDatabase(trail);
    if (unlinked !== undefined) return [unlinked];
    const unseen = branches.find(({ link }) => endsUnseen(link))?.link;
    // That a callee has run out of something may be the doing of its callers, which are still compared.
    const unknown = unseen && !OF_CALLERS.has(caller.cause?.name ?? '') ? unknownBehind(unseen) : undefined;
    const cause = unknown ?? caller.cause ?? (trail.length > 1 ? symptomOf(caller) : undefined);
    const meant = branches.flatMap(({ link }) => (isAbout(link) ? link.callee : [])).slice(0, 1);
    return cause === undefined
      ? []
      : [{ witnesses: [...trail, ...meant], cause, teller: caller, isFirm: true, isCutShort: unseen !== undefined }];
  }

  /** A brief call, or one through a Unix socket, may never have been seen. An error that both ends log shows it all the same. */
  async #pathToUnseenDatabase(trail: readonly Witness[]): Promise<Path | undefined> {
    const { cause, place, leads, signs } = trail.at(-1)!;
    if (cause?.name !== 'new-error' || signs.ownCause !== undefined || place.holdsData) return undefined;
    const databases = this.#fleet.places.filter(
      ({ holdsData, isReplica, host, subject }) =>
        holdsData && !isReplica && host === place.host && leads.every((lead) => lead.subject !== subject),
    );
    const tried = databases.slice(0, UNSEEN_MAX);
    for (const { subject } of tried) if (!this.#asked.has(subject)) this.#tried.add(subject);
    const heard = await this.#hearAll(tried);
    return heard.flatMap((server) => repeatedAlong(trail, server) ?? [])[0];
  }

  async #pathsThrough(link: Link, trail: readonly Witness[]): Promise<readonly Path[]> {
    const { caller, callee } = link;
    const refused = refusedLoginOf(link);
    if (refused !== undefined) return [{ witnesses: trail, cause: refused, teller: caller, isFirm: true }];
    const witnesses = [...trail, callee];
    const clock =
      isSkewed(callee.signs.clockOffsetMs) && caller.cause?.name !== 'clock-skew' ? wrongClockAmong([caller, callee]) : undefined;
    const between = faultBetween(link, this.#agoMs) ?? (caller.cause?.confidence === 'confirmed' ? undefined : clock);
    if (between !== undefined && caller.signs.ownCause === undefined)
      return [
        {
          ...(between.location === 'host' ? { witnesses: trail, teller: caller } : { witnesses, teller: callee }),
          cause: { ...between, evidence: caller.cause?.evidence.filter(({ code }) => code !== 'evidence.ruled-out') ?? [] },
          isFirm: true,
        },
      ];
    const paths = await this.#pathsFrom(witnesses);
    const repeated = paths.every(({ teller }) => teller === callee) ? repeatedAlong(trail, callee) : undefined;
    if (repeated !== undefined && paths.every(({ cause }) => endsThere(cause))) return [repeated];
    return paths.flatMap((path) => {
      if (isVictimOf(caller, path)) return [];
      const strength = strengthOf(link, path.cause, this.#agoMs);
      return strength === undefined ? [] : inBestWords({ ...path, isFirm: path.isFirm && strength === 'firm' }, link);
    });
  }

  #hear(subject: string, caller: Question['caller'], agoMs: Millis = this.#agoMs): Promise<Witness> | undefined {
    const place = this.#fleet.places.find((each) => each.subject === subject);
    if (place !== undefined && !this.#asked.has(subject) && this.#asked.size <= QUESTIONS_MAX)
      this.#asked.set(
        subject,
        this.#fleet.ask(place, { subject, agoMs, caller }).then((testimony) => ({ ...testimony, place })),
      );
    return this.#asked.get(subject);
  }

  #hearAll(places: readonly Place[]): Promise<readonly Witness[]> {
    return Promise.all(places.flatMap(({ subject }) => this.#hear(subject, 'fails') ?? []));
  }

  async #siblingsOf({ place, signs, cause, absence }: Witness): Promise<readonly Witness[]> {
    if ((signs.state === 'passing' && cause === undefined) || signs.settings === undefined || absence !== undefined) return [];
    const serving = this.#fleet.places.filter(
      (each) => each.component === place.component && each.subject !== place.subject && each.isServing,
    );
    const heard = await this.#hearAll(serving.slice(0, SIBLINGS_MAX));
    return heard.filter((each) => each.signs.state === 'passing' && (each.absence ?? each.cause) === undefined);
  }

  /** A caller that has only just begun to call is not known as one yet, so the hosts count their connections first. */
  async #consumerOf(root: Witness, cause: RootCause): Promise<Consumer | undefined> {
    if (!OF_CALLERS.has(cause.name)) return undefined;
    const { component } = root.place;
    const users = (await this.#fleet.usersOf?.(root.place)) ?? [];
    const suspicionOf = ({ subject, calls, job }: Place): number => {
      const use = users.find((each) => each.subject === subject);
      if (use === undefined) return Number(job === undefined && calls.includes(component));
      return usesAny(use, root.signs.sessions?.blocking) ? Number.MAX_SAFE_INTEGER : 1 + use.connections;
    };
    const others = this.#fleet.places
      .filter((each) => each.component !== component && each.standsFor === undefined)
      .filter((each) => users.length === 0 || suspicionOf(each) > 0)
      .sort((a, b) => suspicionOf(b) - suspicionOf(a));
    // A job is not examined while it runs, so only its host's count tells of its connections.
    const counted = (user: Witness): Witness => {
      const use = user.absence && users.find(({ subject }) => subject === user.place.subject);
      return use ? { ...user, leads: [{ ...use, subject: root.place.subject }] } : user;
    };
    const strangers = others.filter((each) => suspicionOf(each) === 0 && !this.#asked.has(each.subject));
    const heard = (await this.#hearAll(others.slice(0, BRANCHES_MAX))).map(counted);
    for (const { place, leads } of heard)
      if (strangers.includes(place) && !place.job && leads.every(({ subject }) => subject !== root.place.subject))
        this.#strangers.add(place.subject);
    return consumerOf(root, cause, heard);
  }
}

/** A program that blames a database is not the cause of that database's failure, even if the database seems to call it. */
const isVictimOf = ({ place }: Witness, { cause: { blamed } }: Path): boolean =>
  place.holdsData === true && blamed?.kind === 'component' && blamed.name === place.component;

/** False if the callee only passes on the failure of something behind it. */
const endsThere = ({ name, code }: RootCause): boolean =>
  name === 'new-error' || code === 'cause.chain.failing' || code === 'cause.chain.slow';

/** PHP leaves its errors to the log of the proxy in front, so the whole trail is compared with the server. */
function repeatedAlong(trail: readonly Witness[], server: Witness): Path | undefined {
  const caller = trail.at(-1)!;
  const [line] = trail.flatMap((each) => (each === caller || each.signs.isProxy ? (repeatedLineOf(each, server) ?? []) : []));
  const { cause } = caller;
  if (line === undefined || isSpecific(caller.cause) || isInServersWords(server.cause)) return undefined;
  // A database that rejects a statement works as it should, so it is a witness and not the root.
  if (server.cause?.code === 'cause.refuses-callers' && cause?.name === 'new-error')
    return { witnesses: trail, teller: caller, cause: rejectedStatementsOf(cause, server, line), isFirm: true };
  return { witnesses: [...trail, server], teller: server, cause: failedRequestsOf(caller, line), isFirm: true };
}

/** An error that a proxy has copied into its log is still that of the root. */
const showsItself = ({ signs }: Witness, cause: RootCause | undefined): boolean =>
  signs.state === 'failing' || cause?.code === 'cause.relayed';

/** Where both ends tell of the same thing, the caller's words are kept if they are as certain: it knows which user or table it is about. */
function inBestWords(path: Path, { caller, callee }: Link): Path {
  const { cause } = caller;
  if (path.teller !== callee) return path;
  const isRefusal = path.cause.code === 'cause.refuses-callers';
  const sharedKey = `${path.cause.name} ${callee.place.component}`;
  if (cause?.name !== path.cause.name) return isRefusal ? { ...path, cause: { ...path.cause, sharedKey } } : path;
  const isAsCertain = cause.confidence === 'confirmed' && cause.blamed?.name === callee.place.component;
  // Only the callee knows that it was stopped on request.
  if (isAsCertain && callee.place.isStopped)
    return { ...path, cause: { ...path.cause, confidence: 'confirmed', evidence: cause.evidence }, isFirm: true };
  if (isAsCertain && (isSpecific(cause) || callee.cause === undefined)) return { ...path, cause, teller: caller, isFirm: true };
  if (!isRefusal) return path;
  if (cause.location !== 'deployment')
    return { ...path, teller: caller, cause: { ...cause, evidence: [...cause.evidence, ...path.cause.evidence] } };
  // A callee that refuses a wrong password or query works as it should, so it is a witness and not the root.
  const refusal = system(say('cause.chain', { instance: nameOf(callee), cause: summaryOf(path.cause) }));
  return {
    witnesses: path.witnesses.slice(0, path.witnesses.indexOf(callee)),
    cause: { ...cause, sharedKey, evidence: [...cause.evidence, refusal, ...path.cause.evidence] },
    teller: caller,
    isFirm: true,
  };
}

function isIndependent(other: Path, root: Witness, cause: RootCause): boolean {
  const { place, signs } = rootOf(other);
  const isSame =
    place.component === root.place.component || (place.host === root.place.host && other.cause.summary === cause.summary);
  return !isSame && (signs.state === 'failing' || (other.isFirm && isSpecific(other.cause)));
}

/** Says what else was looked at, while the cause is still vague. */
function notesOn(heard: readonly Witness[], onPath: readonly Witness[]): readonly CauseEvidence[] {
  const others = heard.filter((each) => !onPath.includes(each));
  const clear = others.filter(
    ({ cause, absence, signs }) => (cause ?? absence) === undefined && signs.state === 'passing' && !signs.isPartial,
  );
  return [
    ...heard.slice(1).flatMap(changeOf),
    ...others.flatMap((each) =>
      each.signs.state === 'failing' && each.cause
        ? system(say('evidence.also-fails', { instance: nameOf(each), cause: summaryOf(each.cause) }))
        : [],
    ),
    ...others.flatMap((each) => {
      const reason = each.absence ?? (each.signs.isPartial && each.cause === undefined ? say('term.unfinished') : undefined);
      return reason ? system(say('evidence.unexamined', { instance: nameOf(each), reason })) : [];
    }),
    ...(clear.length === 0 ? [] : [system(say('evidence.examined', { instances: clear.map(nameOf) }))]),
  ].slice(0, NOTES_MAX);
}

function linkOf({ place: { subject, component, host }, signs, absence }: Witness, cause: RootCause | undefined): ChainLink {
  const isUnseen = signs.isPartial && signs.state === 'passing';
  const told = (cause && summaryOf(cause)) ?? absence ?? say(isUnseen ? 'term.unfinished' : `term.link-${signs.state}`);
  return { subject, component, host, text: told.text, ...codeAndValues(told), confidence: cause?.confidence ?? 'likely' };
}

/** Returns the instance for which the next step is meant. */
function ownerOf(path: Path): Witness {
  const { witnesses, cause, teller } = path;
  // The caller notices an expired certificate, but its owner has to renew it.
  if (cause.name === 'certificate-expired') return rootOf(path);
  // Another's session is ended in the database, and not in the program that waits for it.
  if (cause.code?.startsWith('cause.database-lock.held') && teller !== witnesses[0]) return rootOf(path);
  if (cause.name !== 'credentials-rejected') return teller;
  // The password is that of the refused program, whoever has logged the refusal.
  if (cause.code === 'cause.relayed') return rootOf(path);
  return cause.code === 'cause.refuses-callers' ? (witnesses[witnesses.indexOf(teller) - 1] ?? teller) : teller;
}

/** A chain is as certain as its weakest link. */
function describePath(path: Path, more: readonly Said[], notes: readonly CauseEvidence[]): RootCause {
  const { witnesses, cause, teller, isFirm } = path;
  const isOwn = teller === witnesses[0];
  const own = { text: cause.nextStep, ...cause.coded?.nextStep };
  // The advice for a confirmed cause may remove or end something, which a doubtful link does not justify.
  const isDoubted =
    !isFirm && cause.confidence === 'confirmed' && !means(own, 'fix.chain.withheld', 'fix.dependency-down.stopped');
  const fix = (isDoubted && generalFixOf(cause)) || own;
  const instance = nameOf(teller);
  const owner = ownerOf(path);
  const { code: _code, values: _values, coded: _coded, ...rest } = cause;
  const told = {
    ...rest,
    ...explanationOf({
      summary: joined([isOwn ? summaryOf(cause) : say('cause.chain', { instance, cause: summaryOf(cause) }), ...more]),
      nextStep:
        owner === witnesses[0] || fix.code?.startsWith('fix.chain.')
          ? fix
          : say('fix.chain.there', { instance: nameOf(owner), step: fix }),
    }),
    evidence: [...cause.evidence, ...notes],
  };
  if (witnesses.length === 1) return told;
  return {
    ...told,
    ...((!isOwn || cause.location === 'dependency') && {
      location: 'dependency',
      restartCures: false,
      blamed: { kind: 'component', name: rootOf(path).place.component },
    }),
    confidence: isFirm ? cause.confidence : 'likely',
    chain: witnesses.map((each) => linkOf(each, each === teller ? cause : each.cause)),
  };
}
