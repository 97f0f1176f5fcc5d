// Asks one agent at one instant what `status`, `why` and the dashboard would show, through the code that words each of them.

import type { Engine } from '@reknit/engine';
import { healthOf, isElsewhere, isReporting, stateOf } from '@reknit/health';
import type { DashboardSources } from '@reknit/host/agent';
import { lookOf } from '../../../packages/dashboard/src/text/states.js';
import { verdictOf } from '../../../packages/dashboard/src/verdict.js';
import type { Incidents } from '../../../packages/operations/src/dashboard/incidents.js';
import { Overviews } from '../../../packages/operations/src/dashboard/overview.js';
import type { View } from '../world.js';

/** The list of incidents and the leader come from the store, which would take time. No rule reads them. */
const WITHOUT_STORE = {
  specification: { report: {} },
  restarts: { reports: () => [] },
  history: { findLeader: async () => undefined },
};
const NO_INCIDENTS = { open: async () => [] } as unknown as Incidents;

export async function viewOf(engine: Engine): Promise<Pick<View, 'status' | 'why' | 'dashboard'>> {
  const [conditions, { subjects }, { now: sentences }] = [engine.conditions(), engine.status(), engine.why()];
  const others = engine.evidence()!.hosts.flatMap((host) => (host.isLocal || !isReporting(host) ? [] : host.report.subjects));
  // It reads the engine before it first waits.
  const overview = await new Overviews({ ...WITHOUT_STORE, engine } as unknown as DashboardSources, NO_INCIDENTS).read();
  const local = overview.hosts.find(({ isLocal }) => isLocal)!;
  const wordInWhy = (subject: string): string | undefined =>
    sentences.find((sentence) => sentence.startsWith(`${subject}: `))?.match(/^\S+ (\w+)/)?.[1];
  return {
    status: {
      health: healthOf(conditions),
      conditions: conditions.map(({ id, state, outage, expected, unsteady, roles }) => ({
        ...{ id, state, outage, expected, unsteady },
        isDatabase: roles !== undefined,
      })),
      instances: Object.fromEntries(subjects.map((each) => [each.subject, stateOf(each)])),
      alsoElsewhere: others.filter((each) => !isElsewhere(each)).map(({ subject }) => subject),
    },
    why: {
      isQuiet: sentences.some((sentence) => sentence.startsWith('all quiet')),
      instances: Object.fromEntries(subjects.map(({ subject }) => [subject, wordInWhy(subject)])),
    },
    dashboard: {
      isWell: verdictOf(overview).tone === 'ok',
      instances: Object.fromEntries(local.subjects.map((each) => [each.subject, lookOf(local, each)[1].toLowerCase()])),
    },
  };
}
