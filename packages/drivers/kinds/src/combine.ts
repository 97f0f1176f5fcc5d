// Combines several drivers into one. Each subject belongs to the driver that names it. A question about a process that
// names no subject goes to each driver until one knows the answer.
import { assert } from '@reknit/base';
import { type CompleteDriver, type Driver, FULL_VERIFICATION, routeDriver, type Signal } from '@reknit/model';

const ALL_CHECKS = new Set(FULL_VERIFICATION);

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
export function combineDrivers<Given extends Driver>(
  given: readonly Given[] | (() => readonly Given[]),
  observers?: RemoteObservers,
): Given | CompleteDriver {
  const drivers = typeof given === 'function' ? given : () => given;
  const current = followOwners(drivers);
  const of = (subject: string): Driver => {
    const owner = current().owners.get(subject);
    if (owner === undefined) throw new Error(`this agent does not supervise "${subject}"`);
    return owner;
  };
  const [only, second] = drivers();
  if (typeof given !== 'function' && only !== undefined && second === undefined && observers === undefined) return only;
  const routed = routeDriver(of);
  return {
    ...routed,
    get subjects() {
      return current().subjects;
    },
    state: (process) => firstOf(drivers(), (driver) => unlessGone(driver.state(process))) ?? 'gone',
    effort: (process) => firstOf(drivers(), (driver) => driver.effort?.(process)),
    look: (process) => firstOf(drivers(), (driver) => unlessEmpty(driver.look?.(process) ?? [])) ?? [],
    identifyAt: async (subject, endpoint, timeoutMs) => {
      const answers = await Promise.all(drivers().map((driver) => driver.identifyAt?.(subject, endpoint, timeoutMs)));
      return answers.find((boot) => boot !== undefined);
    },
    checks: (subject) => routed.checks(subject) ?? ALL_CHECKS,
    act: async (subject, action, order) =>
      (await of(subject).act?.(subject, action, order)) ?? { kind: 'nowhere', detail: `${subject} knows no ${action}` },
    ...(observers && {
      signals: (subject) => [...routed.signals(subject), ...observers.signals(subject)],
      surroundings: (subject) => ({ ...routed.surroundings(subject), isAlone: observers.isAlone }),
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
