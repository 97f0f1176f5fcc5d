// Sets up the checks of this machine: its disks, the certificates that its services serve, and kills for memory.
import { isIgnored, type WatchSettings } from '@reknit/config';
import type { MachineChecks, MachineSettings } from '@reknit/examine';
import type { AgentConfig } from './agent-config.js';
import type { AgentDriver } from './agent-driver.js';
import type { AgentPlatform } from './platform.js';

export const machineSettingsOf = (watch: WatchSettings | undefined): MachineSettings => ({
  shakesHands: watch?.handshakes !== false,
  isIgnored: (name) => isIgnored(watch, [name]),
});

export function openMachineChecks(
  config: AgentConfig,
  { runtime, openMachineChecks: open }: AgentPlatform,
  sources: Pick<AgentDriver, 'examiner'> & { readonly watch: () => WatchSettings | undefined },
): MachineChecks | undefined {
  const checks: MachineChecks | undefined = open?.({
    runtime,
    agentPaths: [config.dataDir, ...config.nodes.map(({ dataDir }) => dataDir)],
    settings: () => machineSettingsOf(sources.watch()),
    services() {
      // The examiner is created with the first component.
      const examiner = sources.examiner();
      if (examiner !== undefined) examiner.disks = checks?.disks;
      return examiner?.machineServices() ?? [];
    },
  });
  return checks;
}
