// The answers of a driver that lacks an ability. They are filled in once, so that no caller has to ask whether a method exists.
import type { CompleteDriver, Driver, DriverAbilities } from './driver.js';

const DEFAULTS: DriverAbilities = {
  findLaunched: () => undefined,
  observed: () => undefined,
  whyNotStartable: () => undefined,
  whyNotReady: () => undefined,
  whyImpaired: () => undefined,
  whyUnchecked: () => undefined,
  exitMark: () => undefined,
  lastWords: () => undefined,
  lastLines: () => [],
  effort: () => undefined,
  look: () => [],
  examine: () => undefined,
  notices: () => [],
  clientEvidence: () => [],
  measure: () => undefined,
  traffic: () => undefined,
  connections: () => undefined,
  follow: () => undefined,
  signals: () => [],
  inherited: () => [],
  surroundings: () => ({}),
  checks: () => undefined,
  verify: async () => ({ kind: 'good', detail: 'it declares no verification of its own' }),
  actions: () => new Set(),
  act: async (_subject, action) => ({ kind: 'not-here', detail: `its driver cannot ${action}` }),
  foresee: async () => undefined,
  policy: () => undefined,
  hook: async (subject) => ({ ok: true, detail: `${subject} has no such hook` }),
  identifyAt: async () => undefined,
  roomFor: async () => undefined,
  openFiles: () => undefined,
  settle: async (subject) => ({ kind: 'done', detail: `${subject} needs nothing before it starts here` }),
  ownerReport: () => undefined,
  awaitOwner: async () => undefined,
  retired: () => undefined,
  lackWithout: async () => undefined,
  lossWithout: async () => undefined,
};

type Method = Exclude<keyof CompleteDriver, 'subjects'>;

const CORE_METHODS = ['endpoint', 'state', 'start', 'watch', 'identify', 'probe', 'fence', 'stop'] as const;
const METHODS: readonly Method[] = [...CORE_METHODS, ...(Object.keys(DEFAULTS) as (keyof DriverAbilities)[])];

/**
 * Returns methods that each call the driver that `choose` picks for their first argument.
 * @param shared has the methods that this driver lacks. Where both lack an ability, its default answers.
 */
export function routeDriver(
  choose: (subject: string) => Partial<Driver>,
  shared: Partial<Driver> = {},
): Pick<CompleteDriver, Method> {
  const route =
    (method: Method) =>
    (...args: [string, ...unknown[]]): unknown => {
      const chosen = choose(args[0]);
      const driver = chosen[method] === undefined ? shared : chosen;
      return Reflect.apply(driver[method] ?? DEFAULTS[method as keyof DriverAbilities], driver, args);
    };
  return Object.fromEntries(METHODS.map((method) => [method, route(method)])) as unknown as CompleteDriver;
}

export const completeDriver = (driver: Driver): CompleteDriver => ({
  ...routeDriver(() => driver),
  get subjects() {
    return driver.subjects;
  },
});
