// Combines several drivers into one. Each subject belongs to the driver that names it. A question about a process that
// names no subject goes to each driver until one knows the answer.
import { assert } from '@reknit/base';
import type { Answer, Check, Driver, Signal } from '@reknit/recovery';

/** A driver that does not list its checks gets all of them. The type of this table ensures that none is forgotten. */
const CHECKS: Readonly<Record<Check, true>> = {
  identity: true,
  canary: true,
  lag: true,
  redundancy: true,
  hash: true,
  probe: true,
  own: true,
  metrics: true,
  soak: true,
};
// The table has the names of all checks and no others.
const ALL_CHECKS: ReadonlySet<Check> = new Set(Object.keys(CHECKS) as Check[]);
const NOTHING_DECLARED: Answer = { kind: 'good', detail: 'it declares no verification of its own' };

/** The agents that see subjects from other machines. Their votes are added to the signals of the drivers' own detectors. */
export interface RemoteObservers {
  signals(subject: string): readonly Signal[];
  /** True if none of them is heard. */
  readonly isAlone: boolean;
}

/**
 * The result follows changes of the drivers' subjects. It asserts that no two drivers claim the same subject.
 * @param given a function if drivers are added later
 */
export function combineDrivers(given: readonly Driver[] | (() => readonly Driver[]), observers?: RemoteObservers): Driver {
  const drivers = typeof given === 'function' ? given : () => given;
  const current = followOwners(drivers);
  const of = (subject: string): Driver => {
    const owner = current().owners.get(subject);
    if (owner === undefined) throw new Error(`nobody here looks after "${subject}"`);
    return owner;
  };
  const [only, second] = drivers();
  if (typeof given !== 'function' && only !== undefined && second === undefined && observers === undefined) return only;
  return {
    get subjects() {
      return current().subjects;
    },
    endpoint: (subject) => of(subject).endpoint(subject),
    state: (process) => firstOf(drivers(), (driver) => unlessGone(driver.state(process))) ?? 'gone',
    start: (subject, token, onEnd) => of(subject).start(subject, token, onEnd),
    watch: (subject, process, onEnd) => of(subject).watch(subject, process, onEnd),
    findLaunched: (subject, token) => of(subject).findLaunched(subject, token),
    observed: (subject) => of(subject).observed?.(subject),
    identify: (subject, timeoutMs) => of(subject).identify(subject, timeoutMs),
    whyNotReady: (subject) => of(subject).whyNotReady?.(subject),
    identifyAt: async (subject, endpoint, timeoutMs) => {
      const answers = await Promise.all(drivers().map((driver) => driver.identifyAt(subject, endpoint, timeoutMs)));
      return answers.find((boot) => boot !== undefined);
    },
    probe: (subject, timeoutMs) => of(subject).probe(subject, timeoutMs),
    exitMark: (subject) => of(subject).exitMark(subject),
    retired: (subject) => of(subject).retired(subject),
    lastWords: (subject) => of(subject).lastWords(subject),
    lastLines: (subject) => of(subject).lastLines?.(subject) ?? [],
    effort: (process) => firstOf(drivers(), (driver) => driver.effort(process)),
    look: (process) => firstOf(drivers(), (driver) => unlessEmpty(driver.look(process))) ?? [],
    fence: (subject, process, withinMs) => of(subject).fence(subject, process, withinMs),
    stop: (subject, process, graceMs) => of(subject).stop(subject, process, graceMs),
    actions: (subject) => of(subject).actions?.(subject) ?? new Set(),
    act: async (subject, action, order) =>
      (await of(subject).act?.(subject, action, order)) ?? { kind: 'nowhere', detail: `${subject} knows no ${action}` },
    settle: async (subject, order) =>
      (await of(subject).settle?.(subject, order)) ?? { kind: 'done', detail: `${subject} needs nothing before it starts here` },
    hook: async (subject, hook, incident) =>
      (await of(subject).hook?.(subject, hook, incident)) ?? { ok: true, detail: `${subject} has no such hook` },
    lackWithout: async (subject) => await of(subject).lackWithout?.(subject),
    roomFor: async (subject) => await of(subject).roomFor?.(subject),
    foresee: async (subject, action) => of(subject).foresee?.(subject, action),
    checks: (subject) => of(subject).checks?.(subject) ?? ALL_CHECKS,
    verify: async (subject, timeoutMs) => (await of(subject).verify?.(subject, timeoutMs)) ?? NOTHING_DECLARED,
    policy: (subject) => of(subject).policy?.(subject),
    signals: (subject) => [...(of(subject).signals?.(subject) ?? []), ...(observers?.signals(subject) ?? [])],
    inherited: (subject) => of(subject).inherited?.(subject) ?? [],
    surroundings: (subject) => ({
      ...of(subject).surroundings?.(subject),
      ...(observers === undefined ? {} : { isAlone: observers.isAlone }),
    }),
  };
}

interface Owners {
  readonly owners: ReadonlyMap<string, Driver>;
  readonly subjects: readonly string[];
  /** The drivers' own lists. A driver whose subjects change has a new list. */
  readonly lists: readonly (readonly string[])[];
}

function followOwners(drivers: () => readonly Driver[]): () => Owners {
  const read = (): Owners => {
    const owners = ownersOf(drivers());
    return { owners, subjects: [...owners.keys()], lists: drivers().map(({ subjects }) => subjects) };
  };
  let known = read();
  return () => {
    if (drivers().some(({ subjects }, at) => subjects !== known.lists[at])) known = read();
    return known;
  };
}

function ownersOf(drivers: readonly Driver[]): ReadonlyMap<string, Driver> {
  const owners = new Map<string, Driver>();
  for (const driver of drivers) {
    for (const subject of driver.subjects) {
      assert(!owners.has(subject), 'a subject is in the care of one driver', () => subject);
      owners.set(subject, driver);
    }
  }
  return owners;
}

function firstOf<Value>(drivers: readonly Driver[], ask: (driver: Driver) => Value | undefined): Value | undefined {
  for (const driver of drivers) {
    const value = ask(driver);
    if (value !== undefined) return value;
  }
  return undefined;
}

const unlessGone = <State extends string>(state: State): State | undefined => (state === 'gone' ? undefined : state);
const unlessEmpty = <Item>(items: readonly Item[]): readonly Item[] | undefined => (items.length === 0 ? undefined : items);
