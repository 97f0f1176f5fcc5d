// Runs the agent on a real machine: takes the lock of its directory, and gives `createAgent` the platform of Node.js.
import { existsSync, realpathSync } from 'node:fs';
import { hostname } from 'node:os';
import { MachineChecks } from '@reknit/examine';
import type { Problem } from '@reknit/health';
import { createNodePlatform, provingPlatform } from '@reknit/members';
import type { StoreClient } from '@reknit/model';
import { createInstruments, ReplicationDrivers } from '@reknit/programs';
import type { Runtime } from '@reknit/runtime';
import { findOwnershipProblem } from '../own-directory.js';
import { exposedSecretWarning, followSecretFile } from '../secret-file.js';
import type { AgentConfig } from './agent-config.js';
import { AgentError } from './agent-error.js';
import { agentDirectory, killSwitchFile, killSwitchPath, readSecret } from './agent-files.js';
import { startAlone } from './agent-lock.js';
import { openAgentTls } from './agent-tls.js';
import { backupLauncher } from './backup/launcher.js';
import { createAgent, type RunningAgent } from './create-agent.js';
import type { LoadDashboard } from './dashboard/listener.js';
import { agentConfigPath } from './desired/config-file.js';
import { createFencingWatchdog } from './fencing-watchdog.js';
import { createWitnessProbe } from './gossip/witness-probe.js';
import { createAgentGuards } from './guards/agent-guards.js';
import { keptForkProblems } from './guards/kept-forks.js';
import { inheritanceIn, recordInheritingPrograms } from './inheritance.js';
import { startNodeServices } from './node-services.js';
import { channelOf } from './pages.js';
import { PrimaryRoutes } from './primary-route.js';
import { openEncryption } from './tunnel/open-encryption.js';
import { takeGroupStop } from './watchdog.js';

/**
 * @param store in place of a client to what `config` names; the caller closes it
 * @param onLocked called as soon as this is the only agent of its directory
 * @param configFile where `config` was read; a declaration can be applied only if that is `agent/config.json` of the data directory
 * @param loadDashboard without it no dashboard is served
 * @param checkProcess returns what would keep this process from being replaced
 */
export async function runAgent(
  config: AgentConfig,
  runtime: Runtime,
  store?: StoreClient,
  onLocked?: () => void,
  configFile?: string,
  loadDashboard?: LoadDashboard,
  checkProcess: () => readonly Problem[] = () => [],
): Promise<RunningAgent> {
  const secret = followSecretFile(config.secretFile, readSecret(config.secretFile));
  const exposed = exposedSecretWarning(config.secretFile);
  if (exposed !== undefined) runtime.log.log('warn', exposed);
  const tls = openAgentTls(config, runtime.log);
  const objection = findOwnershipProblem(agentDirectory(config.dataDir));
  if (objection !== undefined) throw new AgentError('bad-config', `${objection.cause}; ${objection.cure}`);
  return await startAlone(config.dataDir, runtime, () => {
    const afterGroupStop = takeGroupStop(config.dataDir);
    onLocked?.();
    recordInheritingPrograms(config.dataDir, config);
    const inherit = inheritanceIn(config.dataDir, process.env, config);
    return createAgent(config, {
      runtime,
      hostName: hostname(),
      secret,
      tls,
      store,
      configFile: ownFile(config, configFile),
      afterGroupStop,
      killSwitch: killSwitchFile(killSwitchPath(config.dataDir)),
      askAsWitness: createWitnessProbe(createNodePlatform(tls)),
      inherit,
      instruments: createInstruments(runtime.log, inherit),
      nodes: provingPlatform(createNodePlatform(tls), secret),
      createFencingWatchdog,
      guards: createAgentGuards(runtime, config.dataDir, () => [
        ...checkProcess(),
        ...keptForkProblems(runtime.disk, config.nodes),
      ]),
      openMachineChecks: (options) => new MachineChecks(options),
      openDatabases: (processes) => new ReplicationDrivers(processes, openEncryption(config, runtime)),
      launchBackup: backupLauncher(config, runtime.clock),
      channelOf,
      openRoutes: (engine) =>
        new PrimaryRoutes({ primaries: engine, clock: runtime.clock, report: (notice) => engine.notify(notice) }),
      startServices: (sources) => startNodeServices(config, { runtime, secret, tls }, sources, loadDashboard),
    });
  });
}

/** Returns undefined for a file that somebody else has written, because the agent must not overwrite that. */
function ownFile({ dataDir }: AgentConfig, file: string | undefined): string | undefined {
  const own = agentConfigPath(dataDir);
  return file !== undefined && existsSync(own) && realpathSync(file) === realpathSync(own) ? own : undefined;
}
