import type { RolloutDriver, RolloutOptions } from '@reknit/rollout';

export type Adapt = (options: RolloutOptions) => RolloutOptions;

/** Replaces some methods of the driver for the rollout. The engine keeps the real ones. */
export const withDriver =
  (change: (driver: RolloutDriver, options: RolloutOptions) => Partial<RolloutDriver>): Adapt =>
  (options) => {
    const driver = options.driver();
    const changed = change(driver, options);
    const get = (_: object, name: string): unknown => {
      const member = Reflect.get(changed, name) ?? Reflect.get(driver, name);
      return typeof member === 'function' ? member.bind(driver) : member;
    };
    return { ...options, driver: () => new Proxy(driver, { get }) };
  };
