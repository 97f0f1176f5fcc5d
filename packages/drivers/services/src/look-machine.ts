// One look at the disks, the served certificates and the kills for memory, for which no agent runs.
import { MachineChecks, type MachineService, type MachineSettings } from '@reknit/examine';
import type { MachineReport } from '@reknit/model';
import { type FoundService, type Owners, pidsOf, type ServiceState } from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import { networkOf } from './service-view.js';

export interface MachineLook {
  readonly runtime: Runtime;
  readonly owners: Owners;
  readonly settings: MachineSettings;
}

export async function checkMachine(
  found: readonly { readonly service: FoundService; readonly state: ServiceState }[],
  { runtime, owners, settings }: MachineLook,
): Promise<MachineReport> {
  const running = found.filter(({ state }) => state.end === undefined && (state.pid ?? state.cgroup) !== undefined);
  const services = await Promise.all(
    running.map(async ({ service, state }): Promise<MachineService> => {
      const { kind, name, component } = service;
      const declaration = kind === 'container' ? await owners[kind].declaration(name).catch(() => undefined) : undefined;
      return {
        ...{ subject: component, component, run: 0, probes: [] },
        ...(kind === 'unit' ? { unit: name, isContainer: false } : { isContainer: true }),
        pids: () => pidsOf(state),
        network: () => declaration && networkOf(declaration, state.pid),
      };
    }),
  );
  const checks = new MachineChecks({ runtime, services: () => services, settings: () => settings, hasOwner: true });
  await checks.sample();
  return checks.report();
}
