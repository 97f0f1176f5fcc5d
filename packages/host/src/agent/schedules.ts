// Gives the scheduler its jobs, and keeps their processes out of sight of the engine and the rollouts.
import { join } from 'node:path';
import type { Engine } from '@reknit/engine';
import type { ProcessComponent } from '@reknit/kinds';
import { asRunnable } from '@reknit/kinds';
import { scheduledJobOf } from '@reknit/model';
import { dueTimesOf } from '@reknit/model/cron';
import type { ComponentDriver } from '@reknit/programs';
import type { Component, DeclaredJob } from '@reknit/rollout';
import { agentDirectory } from './agent-files.js';

export const schedulesDirectory = (dataDir: string): string => join(agentDirectory(dataDir), 'schedules');

export const scheduledAmong = (components: readonly ProcessComponent[]): readonly DeclaredJob[] =>
  components.flatMap(({ name, schedule, policy: { hosts = [], dependsOn, whenCutOff } }) =>
    schedule === undefined
      ? []
      : { name, schedule, nextDue: dueTimesOf(schedule), hosts, dependsOn, mayOverlap: whenCutOff === 'run' },
  );

/** Returns why this fleet cannot take these components yet. An older agent would accept a schedule, and never run it. */
export async function whyNotScheduled(engine: Engine, components: readonly Component[]): Promise<string | undefined> {
  if (components.every(({ schedule }) => schedule === undefined)) return undefined;
  // Without an answer the job may be declared, and says by itself why it does not run.
  return (await engine.schedules?.whyNotShared().catch(() => undefined))?.text;
}

const isSupervised = (subject: string): boolean => scheduledJobOf(subject) === undefined;

/** The driver can start the process of each scheduled job, but lists none of them. */
export function hidingRuns(driver: ComponentDriver): ComponentDriver {
  let listed: { readonly all: readonly string[]; readonly supervised: readonly string[] } | undefined;
  return {
    ...driver,
    get subjects() {
      const all = driver.subjects;
      if (listed?.all !== all) listed = { all, supervised: all.filter(isSupervised) };
      return listed.supervised;
    },
    declare: (components) => driver.declare(components.map(asRunnable)),
    drift: (components) => driver.drift(components).filter(({ subject }) => isSupervised(subject)),
  };
}
