// Renders the agent's metrics. This module is loaded on demand.
import type { EngineEvent } from '@reknit/engine';
import type { EngineStatus, HealthCondition } from '@reknit/health';
import { Registry } from 'prom-client';
import type { BackupReport } from '../backup/duty.js';
import type { EventLog } from '../event-log.js';
import { IncidentMeters } from './incident-meters.js';
import {
  addBackupGauges,
  addConditionGauges,
  addDatabaseGauges,
  addScheduleGauges,
  addSignalGauges,
  addStateGauges,
  type SignalSource,
} from './state-gauges.js';

export interface MetricsSource extends SignalSource {
  readonly events: EventLog;
  readonly status: () => EngineStatus;
  readonly conditions?: () => readonly HealthCondition[];
  readonly backup?: () => BackupReport | undefined;
}

export interface MetricsText {
  readonly contentType: string;
  readonly text: string;
}

/** @param earlier the events from before this module was loaded, of which the event log keeps only the latest */
export function createAgentMetrics(source: MetricsSource, earlier: readonly EngineEvent[] = []): () => Promise<MetricsText> {
  const { events, status } = source;
  const registry = new Registry();
  const meters = new IncidentMeters(registry, status().since);
  addStateGauges(registry, status);
  addConditionGauges(registry, () => source.conditions?.() ?? []);
  addDatabaseGauges(registry, () => source.conditions?.() ?? []);
  addScheduleGauges(registry, () => source.conditions?.() ?? []);
  addSignalGauges(registry, source);
  addBackupGauges(registry, () => source.backup?.());
  for (const event of earlier) meters.note(event);
  events.follow(earlier.at(-1)?.sequence ?? 0, (event) => meters.note(event));
  return async () => ({ contentType: registry.contentType, text: await registry.metrics() });
}
