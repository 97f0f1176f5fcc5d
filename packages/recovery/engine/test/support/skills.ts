// A driver that can do more than start and end processes: each order takes effect once, however often it comes, and each
// effect is counted. What a test wants to go wrong, goes wrong.
import type { Action, ActOutcome, Check, Driver, Foresight, Hook, Order, Policy, Signal } from '@reknit/model';

export interface Skills {
  readonly actions: readonly Action[];
  /** In place of `done`, for this order; the effect is had all the same when it says `unknown`. */
  readonly outcome?: (action: Action, nth: number) => ActOutcome['kind'];
  /** What an effect does to the world. */
  readonly onEffect?: (subject: string, action: Action) => void;
  /** `voters: undefined`: no majority is needed. */
  readonly policy?: (subject: string) => Partial<Omit<Policy, 'voters'>> & { readonly voters?: true | undefined };
  readonly checks?: readonly Check[];
  readonly signals?: (subject: string) => readonly Signal[];
  /** By default a process is ready however ill it is. */
  readonly isReady?: (subject: string) => boolean;
  readonly examine?: Driver['examine'];
  readonly openFiles?: Driver['openFiles'];
  readonly notices?: Driver['notices'];
  readonly clientEvidence?: Driver['clientEvidence'];
  readonly traffic?: Driver['traffic'];
  readonly whyUnchecked?: (subject: string) => string | undefined;
  /** What each new life finds of the one before. */
  readonly inherited?: (subject: string) => readonly Signal[];
  readonly foresee?: (subject: string, action: Action) => Foresight;
  readonly whyNotStartable?: (subject: string) => string | undefined;
  /** Whether the hook succeeds. It takes a millisecond. */
  readonly hook?: (subject: string, hook: Hook) => boolean;
  readonly orders: { readonly subject: string; readonly action: Action; readonly order: Order }[];
  /** `subject action`, one for each time that something came of an order. */
  readonly effects: string[];
  /** Orders carried out, and never again. */
  readonly done: Set<string>;
}

export const skills = (given: Partial<Skills> & Pick<Skills, 'actions'>): Skills => ({
  orders: [],
  effects: [],
  done: new Set(),
  ...given,
});

interface Hands {
  readonly effect: () => void;
  readonly answer: <Result>(compute: () => Result) => Promise<Result>;
}

export const POLICY: Policy = { mode: 'active', dependsOn: [], maxConcurrent: 1, group: 'store', voters: true };

function policyOf(given: ReturnType<NonNullable<Skills['policy']>> = {}): Policy {
  const { voters, ...policy } = { ...POLICY, ...given };
  return voters === undefined ? policy : { voters, ...policy };
}

export function skilled(given: Skills, { effect, answer }: Hands): Partial<Driver> {
  return {
    actions: () => new Set(given.actions),
    policy: (subject) => policyOf(given.policy?.(subject)),
    whyUnchecked: (subject) => given.whyUnchecked?.(subject),
    examine: (subject, request) => given.examine?.(subject, request),
    openFiles: (subject) => given.openFiles?.(subject),
    notices: (subject) => given.notices?.(subject) ?? [],
    clientEvidence: (subject) => given.clientEvidence?.(subject) ?? [],
    traffic: (subject) => given.traffic?.(subject),
    signals: (subject) => given.signals?.(subject) ?? [],
    ...(given.checks === undefined ? {} : { checks: () => new Set(given.checks) }),
    settle: (subject, order) => {
      effect();
      const key = `${subject} settle ${order.incident} ${order.step} ${order.attempt}`;
      if (!given.done.has(key)) given.effects.push(`${subject} settle`);
      given.done.add(key);
      return answer(() => ({ kind: 'done', detail: 'settled' }));
    },
    whyNotStartable: (subject) => given.whyNotStartable?.(subject),
    inherited: (subject) => given.inherited?.(subject) ?? [],
    foresee: (subject, action) => answer(() => given.foresee?.(subject, action)),
    hook: (subject, hook) => {
      effect();
      given.effects.push(`${subject} ${hook}`);
      return answer(() =>
        given.hook?.(subject, hook) === false ? { ok: false, detail: 'exit code 1' } : { ok: true, detail: '' },
      );
    },
    act: (subject, action, order) => {
      effect();
      const key = `${subject} ${action} ${order.incident} ${order.step} ${order.attempt}`;
      const kind = given.done.has(key) ? 'done' : (given.outcome?.(action, given.orders.length) ?? 'done');
      given.orders.push({ subject, action, order });
      if (!given.done.has(key) && (kind === 'done' || kind === 'unknown')) {
        given.done.add(key);
        given.effects.push(`${subject} ${action}`);
        given.onEffect?.(subject, action);
      }
      return answer(() => ({ kind, detail: `${action}: ${kind}` }));
    },
  };
}
