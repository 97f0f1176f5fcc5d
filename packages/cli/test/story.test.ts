import type { EngineEvent } from '@reknit/engine';
import type { Incident } from '@reknit/model';
import { beforeEach, expect, test, vi } from 'vitest';
import { healedIncident } from '../../operations/test/support.js';
import { labelOf, printEvent } from '../src/output/events.js';
import { describeIncident } from '../src/output/incident-details.js';
import { summariseIncident } from '../src/output/incident-summary.js';
import { recordingTerminal } from './support.js';

beforeEach(() => {
  vi.stubEnv('TZ', 'UTC');
});

test('an incident is told with its evidence, its diagnosis and what speaks against the others, its steps and its times', () => {
  const terminal = recordingTerminal();
  describeIncident(terminal, healedIncident());
  expect(terminal.lines.join('\n')).toMatchSnapshot();
});

const event = (kind: 'detected' | 'diagnosed' | 'verifying', text: string): EngineEvent => {
  const incident = healedIncident();
  return {
    sequence: 1,
    at: Date.UTC(2026, 0, 2, 3, 4, 5, 6),
    subject: 'n2',
    text,
    about: { kind: 'phase', phase: kind, incident },
  };
};

test('an event is a time, a phase, a component and a sentence; long ones hang under their beginning', () => {
  const terminal = recordingTerminal(70);
  printEvent(terminal, event('detected', 'n2: pid 7 is gone: ended by SIGKILL, and nobody knows why it should have been'));
  expect(terminal.lines).toEqual([
    '  03:04:05.006  detect     n2    pid 7 is gone: ended by SIGKILL, and',
    '                                 nobody knows why it should have been',
  ]);
});

test('a diagnosis is printed as its verdict, without the evidence', () => {
  const terminal = recordingTerminal();
  printEvent(terminal, event('diagnosed', 'n2: diagnosed crash: process 7 is gone · not hang: it is gone (confidence high)'));
  expect(terminal.lines).toEqual(['  03:04:05.006  diagnose   n2    crash: the process exited unexpectedly']);
});

test('every event has one of the four phases, or its end, or is a note', () => {
  expect(labelOf(event('verifying', ''))).toBe('verify');
  expect(labelOf({ sequence: 1, at: 0, text: '', about: { kind: 'progress', incident: healedIncident() } })).toBe('resolved');
  expect(labelOf({ sequence: 1, at: 0, text: '', about: { kind: 'decision' } })).toBe('note');
});

test('a process that was ended alive leaves what was seen of it, and a restart that was asked for says by whom', () => {
  const terminal = recordingTerminal();
  const kept = [{ at: 0, source: 'wchan', text: 'do_signal_stop' }];
  describeIncident(terminal, { ...healedIncident(), kept });
  expect(terminal.lines.join('\n')).toMatch(/Process state before it was killed\n +wchan +do_signal_stop/);
  const { diagnosis: _, ...asked } = healedIncident();
  const story = recordingTerminal();
  describeIncident(story, { ...asked, request: { action: 'restart', by: 'ada' } });
  expect(story.lines[1]).toContain('restart asked for by ada');
});

function summary(change: Partial<Incident>, now?: Parameters<typeof summariseIncident>[2]): readonly string[] {
  const terminal = recordingTerminal();
  summariseIncident(terminal, { ...healedIncident(), ...change }, now);
  return terminal.lines.join('\n').split('\n');
}

test('the summary of an incident leaves out the causes that were ruled out', () => {
  expect(summary({}).join('\n')).toMatchSnapshot();
});

test('the summary of a long incident has ten lines, and ends with the command that the agent or the record gives', () => {
  const long: Partial<Incident> = {
    phase: { kind: 'escalated', at: 0, reason: 'it cannot\nstart'.repeat(100) },
    runs: Array.from({ length: 20 }, () => ({ ...healedIncident().runs[0]!, outcome: 'failed' })),
    kept: [{ at: 0, source: 'log', text: 'app.conf not found' }],
  };
  const lines = summary(long, { summary: 'held: paused by ada', next: 'reknit resume' });
  expect(lines).toHaveLength(10);
  expect(lines.join('\n')).toMatch(/restart failed 20 times.*\n +Now +held: paused by ada\n +Next +reknit resume$/);
  expect(summary(long).at(-1)).toContain(`reknit restart ${healedIncident().subject}`);
});

test('the summary of a plan that waits shows all of its loss, and approves that plan only', () => {
  const { id, plan } = healedIncident();
  const expectedLoss = 'entries after 7; '.repeat(50);
  const phase = { kind: 'awaiting-approval', at: 0, fingerprint: 'shown', expiresAt: 1 } as const;
  const lines = summary({ phase, plan: { ...plan!, expectedLoss } }, { next: `reknit approve ${id} --plan newer` });
  expect(lines.join('\n')).toContain(expectedLoss);
  expect(lines.at(-1)).toContain(`reknit approve ${id} --plan shown`);
});
