// What `reknit status` says of the watch itself.
import type { HealthCondition } from '@reknit/health';
import type { AgentStatus } from '@reknit/host/agent';
import { componentOf } from '@reknit/model';
import type { Paint } from './terminal.js';

export function watchLines(
  paint: Paint,
  agent: AgentStatus | undefined,
  conditions: readonly HealthCondition[],
): readonly string[] {
  if (agent?.watch === undefined) return [];
  const { ignore, channels, heartbeats } = agent.watch;
  const pages = channels.length === 0 ? 'nobody' : channels.join(', ');
  // The table has only the instances of this host.
  const here = new Set(agent.subjects.map(({ subject }) => componentOf(subject)));
  const elsewhere = conditions.flatMap(({ kind, name, state }) =>
    kind === 'component' && state === 'ok' && !here.has(name) ? name : [],
  );
  return [
    ...(elsewhere.length === 0 ? [] : [`  ${paint.dim('ok elsewhere')}  ${elsewhere.join(', ')}`]),
    `  ${paint.dim('pages')}  ${[pages, ...heartbeats].join('; ')}`,
    ...(ignore.length === 0 ? [] : [`  ${paint.yellow('ignored')}  ${ignore.join(', ')}`]),
  ];
}
