// The logs of the agent and of the store's nodes have the same limits as that of a component without a `log:` setting.
import { LOG_DEFAULTS } from '@reknit/config';
import type { Engine } from '@reknit/engine';
import { LogRotator } from '@reknit/programs';
import type { Runtime } from '@reknit/runtime';
import type { AgentConfig } from './agent-config.js';
import { agentLogPath } from './agent-files.js';

export function rotateOwnLogs({ dataDir, nodes }: AgentConfig, runtime: Runtime, engine: Engine): LogRotator {
  const own = { ...LOG_DEFAULTS, subject: 'agent', path: agentLogPath(dataDir), pid: runtime.processes.self.pid };
  return new LogRotator({
    runtime,
    logs: () => {
      // A status judges every subject, which is dear beside many of them.
      const subjects = nodes.length === 0 ? [] : engine.status().subjects;
      const ofNodes = nodes.flatMap(({ name, logFile }) => {
        const pid = subjects.find(({ subject }) => subject === name)?.process?.pid;
        // The log of a node that is down stays as it is, because the diagnosis reads its last line.
        return pid === undefined ? [] : [{ ...LOG_DEFAULTS, subject: name, path: logFile, pid }];
      });
      return [own, ...ofNodes];
    },
  });
}
