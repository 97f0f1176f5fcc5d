// Checks a declaration that was read on another machine against this one, before any host stops an instance for it.
import { existsSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import {
  backupObstacle,
  changedFields,
  instantiate,
  kindObstacle,
  type ProcessComponent,
  type ProcessDriver,
  subjectsOf,
} from '@reknit/drivers';
import type { Instruments } from '@reknit/recovery';
import { findPageProblems } from '../channels/values.js';
import type { ApplyAnswer, Declaration } from './rollout.js';

interface Machine {
  readonly driver: ProcessDriver;
  readonly instruments: Instruments;
  readonly present: Declaration;
}

const PORT_PROBE_MS = 1000;

export async function findObstacle(next: Declaration, preview: ApplyAnswer, machine: Machine): Promise<string | undefined> {
  const { driver, present } = machine;
  const starts = preview.changes.filter(({ kind, instances }) =>
    instances === undefined ? kind === 'added' || kind === 'restarted' : instances.to > instances.from,
  );
  // A host without an instance restarts nothing, but may have to take one over.
  const startsDifferently = (component: ProcessComponent): boolean =>
    present.components.some(
      (old) => old.name === component.name && changedFields(old, component).some(({ cost }) => cost === 'restart'),
    );
  const checked = next.components.filter(
    (each) => starts.some(({ component }) => component === each.name) || startsDifferently(each),
  );
  for (const component of checked) {
    const obstacle = whyNotRunnable(component, driver) ?? (await findTakenPort(component, preview, machine));
    if (obstacle !== undefined) return `cannot run ${component.name}: ${obstacle}`;
  }
  const { keyFile, envFile, oldKeyFiles = [] } = (!isDeepStrictEqual(next.backup, present.backup) && next.backup) || {};
  const missing = [keyFile, envFile, ...oldKeyFiles].find((path) => path !== undefined && !existsSync(path));
  if (missing !== undefined) return `the backup needs ${missing}; copy it there`;
  return isDeepStrictEqual(next.pages, present.pages) ? undefined : (await findPageProblems(next.pages, process.env))[0];
}

/** Every instance counts, because each may move here. */
function whyNotRunnable(component: ProcessComponent, driver: ProcessDriver): string | undefined {
  const obstacles = subjectsOf(component).map((subject, at) => {
    const instance = instantiate(component, { instance: at + 1, port: component.ports[at] });
    return driver.whyNotStartable(subject, component) ?? kindObstacle(instance) ?? backupObstacle(instance);
  });
  return obstacles.find((obstacle) => obstacle !== undefined);
}

/** An instance with several hosts goes to one where its port is free. */
async function findTakenPort(
  component: ProcessComponent,
  { newPorts }: ApplyAnswer,
  machine: Machine,
): Promise<string | undefined> {
  if ((component.policy.hosts?.length ?? 0) > 1) return undefined;
  for (const { subject, port } of newPorts.filter((each) => subjectsOf(component).includes(each.subject))) {
    const host = component.replication?.peers.find((peer) => peer.subject === subject)?.address ?? '127.0.0.1';
    const address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
    const { outcome } = await machine.instruments.ask({ kind: 'tcp', name: 'port', address }, PORT_PROBE_MS);
    if (outcome === 'good') return `port ${port} is in use; stop that process, or choose other ports`;
  }
  return undefined;
}
