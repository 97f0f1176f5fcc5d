import type { EngineEvent } from '@reknit/engine';
import {
  chapterOf,
  deriveConditions,
  type EngineStatus,
  type HealthCondition,
  type HostEvidence,
  type SubjectReport,
} from '@reknit/health';
import { amend, enter, type Incident, incidentId, type Signal } from '@reknit/model';
import { expect, test } from 'vitest';
import { failing } from '../../../../recovery/engine/test/support/components.js';
import { detectedIncident } from '../../../../recovery/engine/test/support/incidents.js';
import { ManualClock } from '../../../../recovery/engine/test/support/manual-clock.js';
import { EventLog } from '../../../src/agent/event-log.js';
import { createAgentMetrics, type MetricsSource } from '../../../src/agent/observe/agent-metrics.js';
import { fieldsOf, levelOf } from '../../../src/agent/observe/event-line.js';
import { startMetricsServer } from '../../../src/agent/observe/metrics-server.js';
import { startObservation } from '../../../src/agent/observe/observation.js';

const STARTED_AT = 100;
const status: EngineStatus = {
  observer: 'agent of here',
  since: STARTED_AT,
  subjects: [{ subject: 'n1', endpoint: 'http://127.0.0.1:1', state: 'living', restarts: 2, heldBy: ['one at a time'] }],
  open: [],
  pauses: [{ subject: 'n1', until: 5000, by: 'someone' }],
  modes: [{ mode: { kind: 'maintenance', until: 9000 }, by: 'someone' }],
  killSwitch: { path: '/kill-switch', state: 'absent' },
};

const probe = { ...failing(1), name: 'health', detail: '503', tookMs: 250, failuresInARow: 4 } as Signal;
const sourceOf = (events: EventLog): MetricsSource => ({
  events,
  status: () => status,
  subjects: () => ['n1'],
  signals: () => [probe],
});

const opened = detectedIncident(incidentId('n1', 'b', 200), 200, 210);
const boot = { process: { pid: 7, startTime: 70 }, bootId: 'b', incarnation: 'i' };

function verified(): Incident {
  const run = { step: 0, action: 'restart', attempt: 1, delayMs: 0, outcome: 'succeeded' } as const;
  const runs = [
    { ...run, startedAt: 40, endedAt: 50 },
    { ...run, startedAt: 300, endedAt: 400 },
  ];
  const reading = { check: 'canary', attempt: 1, at: 500, ok: true, detail: '' } as const;
  return amend(enter(opened, { kind: 'verifying', at: 450, by: 'engine', boot }), {
    runs,
    readings: [reading],
    moments: { redundancyRestored: 1200 },
  });
}

let sequence = 0;
const phaseOf = (incident: Incident): EngineEvent => ({
  sequence: ++sequence,
  at: incident.phase.at,
  subject: incident.subject,
  text: 'told',
  about: { kind: 'phase', phase: incident.phase.kind, incident },
});

const resolved = (): Incident => enter(verified(), { kind: 'resolved', at: 1300, by: 'engine', boot });

test('incidents are counted by class and outcome, their times in seconds, also what was told before', async () => {
  const events = new EventLog();
  events.add(phaseOf(opened));
  const render = createAgentMetrics(sourceOf(events));
  events.add(phaseOf(verified()));
  events.add(phaseOf(resolved()));
  const { text } = await render();
  expect(text).toContain('reknit_incident_phases_total{phase="detected"} 1');
  expect(text).toContain('reknit_incidents_total{subject="n1",fault="not-diagnosed",outcome="resolved",by="engine"} 1');
  expect(text).toContain('reknit_mttr_seconds_sum{fault="not-diagnosed"} 1');
  expect(text).toContain('reknit_mttd_seconds_sum{fault="not-diagnosed"} 0.01');
  expect(text).not.toContain('reknit_mttm_seconds_sum{');
});

test('the first request counts every event, also those that the event log has dropped', async () => {
  const events = new EventLog();
  const settings = { clock: new ManualClock(), observer: 'here', wanted: [], environment: {}, warn: () => undefined };
  const { metricsUrl, end } = await startObservation({ ...sourceOf(events), ...settings });
  for (let count = 0; count < 1000; count++) events.add(phaseOf(opened));
  const text = await (await fetch(metricsUrl!)).text().finally(end);
  expect(text).toContain('reknit_incident_phases_total{phase="detected"} 1000\n');
});

test('a step counts once, however often its record is told, and not when an earlier agent made it', async () => {
  const events = new EventLog();
  const render = createAgentMetrics(sourceOf(events));
  for (const incident of [verified(), verified(), resolved()]) events.add(phaseOf(incident));
  const { text } = await render();
  expect(text).toContain('reknit_recovery_steps_total{action="restart",outcome="succeeded"} 1');
  expect(text).toContain('reknit_verification_readings_total{check="canary",ok="true"} 1');
});

test('restraints and components are told as they stand when asked', async () => {
  const { text } = await createAgentMetrics(sourceOf(new EventLog()))();
  expect(text).toContain('reknit_agent_is_controller 0');
  expect(text).toContain('reknit_paused{scope="n1"} 5');
  expect(text).toContain('reknit_kill_switch{state="absent"} 1');
  expect(text).toContain('reknit_component_state{subject="n1",state="living"} 1');
  expect(text).toContain('reknit_component_restarts{subject="n1"} 2');
  expect(text).toContain('reknit_mode{scope="everything",mode="maintenance"} 1');
  expect(text).toContain('reknit_held_back{subject="n1"} 1');
});

test('what detectors have concluded is told as they stand when asked', async () => {
  const { text } = await createAgentMetrics(sourceOf(new EventLog()))();
  expect(text).toContain('reknit_signal_bad{subject="n1",signal="probe health"} 1');
  expect(text).toContain('reknit_probe_duration_seconds{subject="n1",probe="health"} 0.25');
  expect(text).toContain('reknit_probe_failures_in_a_row{subject="n1",probe="health"} 4');
});

test('reknit_condition and reknit_healthy follow the conditions, and keep no earlier state', async () => {
  const host = (name: string, ageMs: number, subjects: readonly SubjectReport[] = []): HostEvidence => ({
    name,
    ageMs,
    report: { subjects, canPage: false, alarms: [] },
  });
  let hosts: readonly HostEvidence[] = [];
  const render = createAgentMetrics({ ...sourceOf(new EventLog()), conditions: () => deriveConditions({ now: 60_000, hosts }) });
  const series = async (activity: SubjectReport['activity'], ageOfB = 0): Promise<readonly string[]> => {
    hosts = [host('a', 0, [{ subject: 'web-1', component: 'web', activity }]), host('b', ageOfB)];
    return (await render()).text.split('\n').filter((line) => /^reknit_(condition|healthy)\b/.test(line));
  };
  const condition = (kind: string, name: string, state: string, expected = false): string =>
    `reknit_condition{kind="${kind}",name="${name}",state="${state}",expected="${expected}"} 1`;
  const [a, b, web] = [condition('host', 'a', 'ok'), condition('host', 'b', 'ok'), condition('component', 'web', 'ok')];
  expect(await series('serving')).toEqual([a, b, web, 'reknit_healthy 1']);
  expect(await series('failing')).toEqual([a, b, condition('component', 'web', 'down'), 'reknit_healthy 0']);
  expect(await series('stopped')).toEqual([a, b, condition('component', 'web', 'down', true), 'reknit_healthy 0']);
  expect(await series('serving', 30_000)).toEqual([a, condition('host', 'b', 'down'), web, 'reknit_healthy 0']);
  expect(await series('serving')).toEqual([a, b, web, 'reknit_healthy 1']);
});

test('a failover is counted and traced as one, and a switchover as a request', async () => {
  const plan = { steps: [{ action: 'promote', text: '' }], blastRadius: '', expectedLoss: '', expectedDurationMs: 0 } as const;
  const failover: Incident = { ...resolved(), subject: 'db', plan };
  const switchover: Incident = { ...failover, request: { action: 'switchover', by: 'someone' } };
  const events = new EventLog();
  for (const incident of [failover, switchover]) events.add(phaseOf(incident));
  const { text } = await createAgentMetrics(sourceOf(events))();
  for (const fault of ['failover', 'none: requested'])
    expect(text).toContain(`reknit_incidents_total{subject="db",fault="${fault}",outcome="resolved",by="engine"} 1`);
  expect(chapterOf(failover)).toMatchObject({ name: 'failover db', attributes: { verdict: 'failover' } });
  expect(chapterOf(switchover).name).toBe('switchover db');
  expect(fieldsOf(phaseOf(failover))).toMatchObject({ verdict: 'failover' });
});

test('a database can fail over only with a primary and nothing against it', async () => {
  const base = { id: 'component/db', kind: 'component', name: 'db', state: 'ok', reason: '', evidenceAt: 0, next: null } as const;
  const [primary, replica] = [
    { subject: 'db-1', role: 'primary' },
    { subject: 'db-2', role: 'replica', lagBytes: 70 },
  ] as const;
  const series = async (more: Partial<HealthCondition>): Promise<readonly string[]> => {
    const { text } = await createAgentMetrics({ ...sourceOf(new EventLog()), conditions: () => [{ ...base, ...more }] })();
    return text.split('\n').filter((line) => line.startsWith('reknit_database_'));
  };
  expect(await series({ roles: [primary, replica] })).toEqual([
    'reknit_database_role{name="db",subject="db-1",role="primary"} 1',
    'reknit_database_role{name="db",subject="db-2",role="replica"} 1',
    'reknit_database_lag_bytes{name="db",subject="db-2"} 70',
    'reknit_database_can_fail_over{name="db"} 1',
  ]);
  const cannot = 'reknit_database_can_fail_over{name="db"} 0';
  expect(await series({ roles: [primary, replica], whyNoFailover: 'no replica is synchronous' })).toContain(cannot);
  expect(await series({ roles: [{ ...primary, role: 'stopped' }, replica] })).toContain(cannot);
  expect(await series({ roles: [primary] })).toHaveLength(1);
  expect(await series({})).toEqual([]);
});

test('a port that is taken costs the port, not the metrics', async () => {
  const render = async () => ({ contentType: 'text/plain', text: 'one' });
  const first = await startMetricsServer({ wanted: [], render });
  const second = await startMetricsServer({ wanted: [new URL(first.url!).host], render });
  expect(second.url).not.toBe(first.url);
  expect(await (await fetch(second.url!)).text()).toBe('one');
  expect((await fetch(second.url!.replace('/metrics', '/'))).status).toBe(404);
  first.close();
  second.close();
});

test('a log line names the incident, its phase and verdict, and is as loud as it matters', () => {
  expect(fieldsOf(phaseOf(opened))).toMatchObject({ event: 'phase', subject: 'n1', incident: opened.id, phase: 'detected' });
  expect(levelOf(phaseOf(opened))).toBe('warn');
  expect(levelOf(phaseOf(resolved()))).toBe('info');
  expect(levelOf(phaseOf(enter(verified(), { kind: 'escalated', at: 1300, reason: 'no' })))).toBe('error');
});
