import { type Incident, openIncident } from '@reknit/model';
import { expect } from 'vitest';
import type { Agent, World } from './world.js';

export const only = (incidents: readonly Incident[]): Incident => {
  expect(incidents).toHaveLength(1);
  return incidents[0]!;
};

export const stepsOf = ({ runs }: Incident): string[] => runs.map(({ action, outcome }) => `${action} ${outcome}`);
export const whyNow = ({ engine }: Agent, subject?: string): string => engine.why(subject).now.join('\n');
export const verdictsOf = ({ engine }: Agent) => Array.from(engine.incidents(), ({ diagnosis }) => diagnosis?.verdict).sort();

export function decisionsOf({ engine }: Agent, subject: string): string {
  const { decisions } = engine.why(subject);
  return decisions.map(({ text }) => text).join('\n');
}

/** The exit of n1, just detected. */
export function detectedIncident(id: string, onset = 1, at = onset): Incident {
  const exit = { subject: 'n1', onset, onsetSource: 'kernel exit notice', evidence: 'gone' } as const;
  return openIncident({ ...exit, phase: { kind: 'detected', at }, observers: [], patient: {} }, id);
}

/** Lets the time pass that an answer takes. The engine looks once more before it takes an approval, for example. */
export async function answered<Result>(world: World, asked: Promise<Result>, afterMs = 200): Promise<Result> {
  asked.catch(() => undefined);
  await world.clock.advance(afterMs);
  return asked;
}

/** The engine asks a quorum first: a moment passes. */
export const restart = async (world: World, agent: Agent, subject: string, force = false): Promise<Incident> =>
  answered(world, agent.engine.restart(subject, { by: 'the test', force }), 2);

export async function killAndSettle(world: World, agent: Agent, subject: string): Promise<void> {
  world.kill(subject);
  await world.clock.advance(1);
  await agent.settled();
}
