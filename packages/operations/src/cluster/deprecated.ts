// The released entry point `fleet-rollout`.
import { applyFile, type ChangeOptions, type ChangeResult, restartComponent, rollBack, scaleComponent } from './deploy/apply.js';
import { NoCommonRollout } from './deploy/changed-hosts.js';
import { nearestDirectory } from './deployment/deployment.js';

/** @deprecated Use `ChangeResult`. */
export type FleetResult = ChangeResult;
/** @deprecated Use `ChangeResult`, and catch `NoCommonRollout`. */
export type FleetOutcome = ChangeResult | { readonly loop: string };

const orLoop = (change: Promise<ChangeResult>): Promise<FleetOutcome> =>
  change.catch((error: unknown) => (error instanceof NoCommonRollout ? { loop: error.reason } : Promise.reject(error)));

/** @deprecated Use `applyFile` with `fleet: true`. */
export const applyToFleet = (file: string, options: ChangeOptions): Promise<FleetOutcome> =>
  orLoop(applyFile(file, { ...options, fleet: true }));
/** @deprecated Use `scaleComponent` with `fleet: true`. */
export const scaleFleet = (name: string, instances: number, options: ChangeOptions): Promise<FleetOutcome> =>
  orLoop(scaleComponent(name, instances, { ...options, fleet: true }));
/** @deprecated Use `rollBack` with `fleet: true`. */
export const rollBackFleet = (wanted: number | undefined, options: ChangeOptions): Promise<FleetOutcome> =>
  orLoop(rollBack(wanted, { ...options, fleet: true }));
/** @deprecated Use `restartComponent` with `fleet: true`. */
export const restartInFleet = (name: string, options: ChangeOptions): Promise<FleetOutcome> =>
  orLoop(restartComponent(nearestDirectory(options.data), name, { ...options, fleet: true }));
