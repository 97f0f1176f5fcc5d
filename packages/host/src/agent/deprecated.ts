// Earlier names of what `@reknit/host/agent` exports.
import type { AgentConfig } from './agent-config.js';
import type { RemoteCommand } from './remote/arguments.js';
import { peerAt } from './remote/run-on-host.js';

/** @deprecated Use `peerAt(config, address).run(command)`. */
export const runOnHost = (config: AgentConfig, address: string, command: RemoteCommand): Promise<number> =>
  peerAt(config, address).run(command);
