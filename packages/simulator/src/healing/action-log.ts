// This log records what agents did to members, and the rules of healing are checked against it. It does not contain actions that
// an agent died before doing.
import type { Millis } from '@reknit/base';

export interface AgentAction {
  readonly at: Millis;
  readonly agent: string;
  readonly subject: string;
  readonly kind: 'start' | 'fence' | 'stop';
  /** The token of a start: its incident, its attempt and a random part. */
  readonly token?: string;
}

export class ActionLog {
  readonly all: AgentAction[] = [];
  /** Descriptions of the forbidden things that happened. */
  readonly violations: string[] = [];

  add(action: AgentAction): void {
    this.all.push(action);
  }

  /** A start while the previous process still lives would run the same subject twice. */
  collision({ at, agent, subject, token = '' }: AgentAction): void {
    this.violations.push(`at ${at.toFixed(1)} ms ${agent} started ${subject} (${token}) while it lived`);
  }

  /** The recovery steps that took effect twice, such as two starts of one attempt. */
  get repeated(): readonly string[] {
    const seen = new Map<string, AgentAction>();
    return this.all.flatMap((action) => {
      if (action.kind !== 'start' || action.token === undefined) return [];
      const step = action.token.slice(0, action.token.lastIndexOf('/'));
      const first = seen.get(step);
      seen.set(step, action);
      // A start that is not a repair names its subject instead of an incident.
      const isRepair = !step.startsWith(`${action.subject}/`);
      return first !== undefined && isRepair
        ? [`${action.subject}: ${step} took effect at ${first.at} and at ${action.at} ms`]
        : [];
    });
  }
}
