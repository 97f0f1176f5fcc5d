// A data directory whose agent is the real control server with scripted answers, for commands that ask or order an agent.
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { AgentStatus } from '@reknit/host/agent';
import type { Command } from '@reknit/host/commands';
import { createNodeRuntime } from '@reknit/runtime/node';
import { onTestFinished, vi } from 'vitest';
import { writeAgentFile } from '../../host/src/agent/agent-files.js';
import { startControlServer } from '../../host/src/agent/control-server.js';
import { EventLog } from '../../host/src/agent/event-log.js';
import { type AgentSettings, writeAgentConfig } from '../../operations/src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, type Layout, planLayout, secretPath, writeLayout } from '../../operations/src/cluster/layout/layout.js';

export interface Script {
  /** The default has no members. */
  readonly layout?: Layout;
  readonly settings?: AgentSettings;
  readonly status?: Partial<AgentStatus>;
  /** Answers every command but `status` and `subscribe`. */
  readonly execute?: (command: Command) => Promise<unknown>;
}

/** Writes the files of a deployment, and makes it the one that commands address. */
export function writeDeployment(dataDir: string, { layout, settings = {} }: Pick<Script, 'layout' | 'settings'>): void {
  const planned = layout ?? { ...planLayout(LAYOUT_DEFAULTS, 'cluster'), nodes: [] };
  writeLayout(dataDir, planned);
  writeAgentConfig(dataDir, planned, settings);
  vi.stubEnv('REKNIT_DATA', dataDir);
}

/** It serves until the test ends. */
export async function scriptedAgent(dataDir: string, script: Script): Promise<void> {
  const { status, execute = ({ kind }) => Promise.reject(new Error(`${kind} was not expected`)) } = script;
  const { network, clock, processes } = createNodeRuntime({ log: { log: () => undefined } });
  const [address, secretFile, secret] = [`unix:${join(dataDir, 'socket')}`, secretPath(dataDir), randomBytes(32)];
  writeDeployment(dataDir, script);
  writeFileSync(secretFile, secret, { mode: 0o600 });
  const idle = { process: processes.self, observer: 'test', since: 0, subjects: [], open: [], pauses: [], modes: [] };
  const server = await startControlServer({
    network,
    clock,
    address,
    secret,
    events: new EventLog(),
    async dispatch(sent) {
      const command = sent as Command;
      if (command.kind === 'subscribe') return { subscribed: true };
      return command.kind === 'status'
        ? { ...idle, declaration: { revision: 1, sequence: 0 }, ...status }
        : await execute(command);
    },
  });
  onTestFinished(() => server.close());
  writeAgentFile(dataDir, { process: processes.self, address, secretFile });
}
