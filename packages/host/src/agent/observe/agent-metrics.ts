// Renders the agent's metrics. This module is loaded after the agent has begun its work, which does not need the library.
import type { EngineStatus, HealthCondition } from '@reknit/recovery';
import { Registry } from 'prom-client';
import type { BackupReport } from '../backup/duty.js';
import type { EventLog } from '../event-log.js';
import { IncidentMeters } from './incident-meters.js';
import {
  addBackupGauges,
  addConditionGauges,
  addDatabaseGauges,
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

export function createAgentMetrics(source: MetricsSource): () => Promise<MetricsText> {
  const { events, status } = source;
  const registry = new Registry();
  const meters = new IncidentMeters(registry, status().since);
  addStateGauges(registry, status);
  addConditionGauges(registry, () => source.conditions?.() ?? []);
  addDatabaseGauges(registry, () => source.conditions?.() ?? []);
  addSignalGauges(registry, source);
  addBackupGauges(registry, () => source.backup?.());
  // Starting at 0 also counts the events from before this module was loaded.
  events.follow(0, (event) => meters.note(event));
  return async () => ({ contentType: registry.contentType, text: await registry.metrics() });
}
