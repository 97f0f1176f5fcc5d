// What `reknit status` says of the watch itself.
import type { AgentStatus } from '@reknit/host/agent';
import type { Paint } from './terminal.js';

export function watchLines(paint: Paint, agent: AgentStatus | undefined): readonly string[] {
  if (agent?.watch === undefined) return [];
  const { ignore, channels, heartbeats } = agent.watch;
  const pages = channels.length === 0 ? 'nobody' : channels.join(', ');
  return [
    `  ${paint.dim('pages')}  ${[pages, ...heartbeats].join('; ')}`,
    ...(ignore.length === 0 ? [] : [`  ${paint.yellow('ignored')}  ${ignore.join(', ')}`]),
  ];
}
