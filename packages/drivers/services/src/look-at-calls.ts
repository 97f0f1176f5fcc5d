// One look at whom the units and containers call, without an agent.
import { subjectsOf } from '@reknit/config';
import { listenersFor } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import { type LookOptions, withOwnedDriver } from './examine-owned.js';

/** Returns the components that each one calls. It closes the owners. */
export const lookAtCalls = (
  components: readonly ProcessComponent[],
  options: LookOptions,
): Promise<ReadonlyMap<string, readonly string[]>> =>
  withOwnedDriver(components, options, async ({ instances }) => {
    await instances.examiner?.surveyCalls();
    const all = components.map((each) => ({ name: each.name, ...instances.traffic(subjectsOf(each)[0]!) }));
    const listenerAt = (address: string): string | readonly [] =>
      all.find(({ listens }) => listenersFor(address).some((each) => listens?.includes(each)))?.name ?? [];
    return new Map(
      all.map(({ name, calls = [], callees = [] }) => [
        name,
        [...new Set([...callees, ...calls.flatMap(listenerAt)])].filter((each) => each !== name),
      ]),
    );
  });
