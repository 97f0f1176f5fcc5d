// Checks a declaration against this machine, before any host stops an instance for it.
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { subjectsOf } from '@reknit/config';
import type { SubjectStatus } from '@reknit/health';
import { ADDRESS_VARIABLE, asRunnable, isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { describeTakenPort, listenersOn, listeningPorts } from '@reknit/linux';
import { backupObstacle, type ComponentDriver, changedFields, kindObstacle, type ProcessPlatform } from '@reknit/programs';
import { listenObstacle } from '@reknit/proxy';
import { findPageProblems } from '../channels/values.js';
import { whyPartedFromData } from './database-places.js';
import type { ApplyAnswer, Declaration } from './rollout.js';

interface Machine {
  readonly driver: ComponentDriver;
  /** The default is the real machine. */
  readonly processes: ProcessPlatform | undefined;
  readonly present: Declaration;
  readonly subjects: readonly SubjectStatus[];
}

export async function findObstacle(next: Declaration, preview: ApplyAnswer, machine: Machine): Promise<string | undefined> {
  const { driver, present, subjects } = machine;
  const ofData = whyPartedFromData({ present, next }, subjects);
  if (ofData !== undefined) return ofData;
  const ofOwner = whyNotWatched(next, machine);
  if (ofOwner !== undefined) return ofOwner;
  const starts = preview.changes.filter(({ kind, instances }) =>
    instances === undefined ? kind === 'added' || kind === 'restarted' : instances.to > instances.from,
  );
  // A host without an instance restarts nothing, but may have to take one over.
  const startsDifferently = (component: ProcessComponent): boolean =>
    present.components.some(
      (old) => old.name === component.name && changedFields(old, component).some(({ cost }) => cost === 'restart'),
    );
  const checked = next.components.filter(
    (each) => isStartedByAgent(each) && (starts.some(({ component }) => component === each.name) || startsDifferently(each)),
  );
  for (const component of checked) {
    const obstacle =
      whyNotRunnable(component, driver) ??
      findTakenPort(component, preview, machine) ??
      (await whyNotListening(component, machine));
    if (obstacle !== undefined) return `cannot run ${component.name}: ${obstacle}`;
  }
  const isNew = (backup: object): boolean => !backupsOf(present).some((old) => isDeepStrictEqual(old, backup));
  const missing = backupsOf(next)
    .filter(isNew)
    .flatMap(({ keyFile, envFile, oldKeyFiles = [] }) => [keyFile, envFile, ...oldKeyFiles])
    .find((path) => path !== undefined && !existsSync(path));
  if (missing !== undefined) return `the backup needs ${missing}; copy it there`;
  // A changed backup is only reloaded, and the server would find a wrong option at its next segment.
  const hasNewBackup = ({ backup }: ProcessComponent): boolean => backup !== undefined && isNew(backup);
  for (const component of next.components.filter(hasNewBackup)) {
    const obstacle = backupObstacle(instantiate(component, { instance: 1, port: component.ports[0] }));
    if (obstacle !== undefined) return `cannot back up ${component.name}: ${obstacle}`;
  }
  return isDeepStrictEqual(next.pages, present.pages) ? undefined : (await findPageProblems(next.pages, process.env))[0];
}

/** A deploy neither stops nor starts what an owner runs, so it cannot hand a service over. */
function whyNotWatched({ components }: Declaration, { present }: Machine): string | undefined {
  const before = ({ name }: ProcessComponent) => present.components.find((each) => each.name === name)?.policy;
  const moved = components.find((each) => before(each) !== undefined && before(each)?.isOwned !== each.policy.isOwned);
  if (moved !== undefined)
    return `${moved.name} cannot change between  command:  and an owner in one step; apply the file without it first, or rename it`;
  return undefined;
}

const backupsOf = (declaration: Declaration): readonly NonNullable<Declaration['backup']>[] =>
  [declaration, ...declaration.components].flatMap(({ backup }) => backup ?? []);

/** Returns why the components of a declaration that is in force could not start here. */
export const obstaclesOf = ({ components }: Declaration, driver: () => ComponentDriver): readonly string[] =>
  components.flatMap((component) => {
    const obstacle = whyNotRunnable(component, driver());
    return obstacle === undefined ? [] : `cannot run ${component.name}: ${obstacle}`;
  });

/** Every instance counts, because each may move here. */
function whyNotRunnable(declared: ProcessComponent, driver: ComponentDriver): string | undefined {
  const component = asRunnable(declared);
  const obstacles = subjectsOf(component).map((subject, at) => {
    const instance = instantiate(component, { instance: at + 1, port: component.ports[at] });
    return driver.whyNotStartable(subject, component) ?? kindObstacle(instance) ?? backupObstacle(instance);
  });
  return obstacles.find((obstacle) => obstacle !== undefined);
}

/** Only the real machine has addresses to try. */
async function whyNotListening(component: ProcessComponent, { processes, present }: Machine): Promise<string | undefined> {
  if (processes !== undefined) return undefined;
  return await listenObstacle(
    component,
    present.components.find(({ name }) => name === component.name),
  );
}

/** An instance with several hosts goes to one where its port is free. */
function findTakenPort(component: ProcessComponent, { newPorts }: ApplyAnswer, machine: Machine): string | undefined {
  if ((component.policy.hosts?.length ?? 0) > 1) return undefined;
  const { processes = { listenersOn } } = machine;
  const host = instantiate(component, { instance: 1, port: undefined }).env[ADDRESS_VARIABLE];
  const subjects = new Set(subjectsOf(component));
  const added = newPorts.filter(({ subject }) => subjects.has(subject));
  const listening = machine.processes === undefined && added.length > 1 ? listeningPorts() : undefined;
  const taken = added
    .filter(({ port }) => listening?.has(port) ?? true)
    .map(({ port }) => [port, host && `${host}:${port}`] as const)
    .find((at) => processes.listenersOn?.(...at).length);
  return taken && `${describeTakenPort(...taken)}; stop that process, or choose other ports`;
}
