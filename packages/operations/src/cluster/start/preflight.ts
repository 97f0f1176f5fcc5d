// Finds what would keep `reknit up` from running a well-formed file on this machine, with the checks that `up` itself makes.
// Nothing is written or started, and no free port is bound, because a program may be about to take it.
import { dirname, resolve } from 'node:path';
import {
  type AgentConfig,
  AgentError,
  agentConfigPath,
  componentsDirectory,
  fileWarnings,
  findPageProblems,
  readSecret,
  unenforcedLimits,
} from '@reknit/host/agent';
import type { Problem, ReknitFile } from '@reknit/host/components';
import { findOwnershipProblem } from '@reknit/host/own-directory';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate, launchObstacle } from '@reknit/launch';
import { holderOf, listeningPorts, socketsHeldBy } from '@reknit/linux';
import { dockerSocketWarnings, ownerOfProcess, setUpObstacle } from '@reknit/programs';
import { orElse } from '../../common/files.js';
import { OperationError } from '../../common/operation-error.js';
import { backupWarnings, checkBackupFiles } from '../checks/check-backup.js';
import { checkCertificate, rememberedTls } from '../checks/check-certificate.js';
import { requireOwnAddress, sharedPorts, startRefusals } from '../checks/check-start.js';
import { refuseMissing, requireExecutables, withEnvFiles } from '../checks/executables.js';
import { expressionWarnings } from '../checks/expression-warnings.js';
import { passwordFileWarnings } from '../checks/password-file.js';
import {
  inUse,
  isListenedOn,
  requireFreeForComponents,
  requireFreeForKeyspaces,
  requireFreePorts,
  requireListenable,
} from '../checks/ports.js';
import { unsafeSettingsOf } from '../checks/unsafe-declarations.js';
import { withRecordedNames } from '../databases/instance-names.js';
import { directoryToStart } from '../deployment/deployment.js';
import { journalledInstances } from '../deployment/earlier-runs.js';
import { isFleetFolder } from '../deployment/nearby-fleet.js';
import { agentConfigOf } from '../layout/agent-config.js';
import { componentsOn } from '../layout/fleet-host.js';
import { configuredKeyspacePorts, keyspaceListeners, keyspacePortsOf } from '../layout/keyspace-ports.js';
import { nodeDirectory, portIn, readLayout, requireUsableDirectory, secretPath } from '../layout/layout.js';
import { isMisreading, lineOf, readReknit } from '../layout/settings.js';
import { requireEtcdFiles } from '../store/existing-etcd.js';
import { judgeStart } from './judge-start.js';
import { type PlanOptions, planUp, type UpPlan } from './plan-up.js';

type Check = () => unknown;

export interface FileCheck {
  /** This is undefined if the file has problems. */
  readonly file?: ReknitFile;
  readonly problems: readonly Problem[];
  /** They include the obstacles. */
  readonly warnings: readonly string[];
  readonly obstacles: readonly string[];
  /** The obstacles that are unsafe settings of a new or changed declaration. They fail every check. */
  readonly refusals: readonly string[];
  /** Further warnings, which do not fail a strict check. */
  readonly remarks: readonly string[];
}

interface CheckOptions extends Pick<PlanOptions, 'data' | 'host'> {
  /** The data directory of a deployment that stops before this file starts. */
  readonly replaces?: string | undefined;
}

export async function checkFile(path: string, options: CheckOptions): Promise<FileCheck> {
  const read = await readReknit(path);
  if (!read.ok) return { problems: read.problems, warnings: [], obstacles: [], refusals: [], remarks: [] };
  const { file } = read;
  // The file in the folder of `reknit init` runs elsewhere, and `install` and `apply` check it there.
  const runsElsewhere = file.fleet !== undefined && options.host === undefined && isFleetFolder(dirname(path));
  const { warnings: ofFile = [] } = read;
  const settings = { path, file, misreadings: ofFile.filter(isMisreading) };
  const { replaces: _, ...where } = options;
  const plan = runsElsewhere
    ? undefined
    : orElse(() => planUp(file, { ...where, data: directoryToStart(where.data, file) }), undefined);
  // Without a plan nobody knows what is deployed.
  const { refused, kept } =
    plan === undefined ? { refused: [], kept: unsafeSettingsOf(settings) } : await judgeStart(settings, plan);
  const refusals = refused.map(({ text }) => text);
  const obstacles = [...refusals, ...(runsElsewhere ? [] : await preflightProblems(file, options))];
  const doubts = [
    ...ofFile.filter((each) => !isMisreading(each)).map((each) => lineOf(path, each)),
    ...kept.map(({ text }) => text),
  ];
  const warnings = [...doubts, ...expressionWarnings(file.components), ...unenforcedLimits(file.components), ...obstacles];
  const sockets = runsElsewhere ? [] : await Promise.all(file.components.map(dockerSocketWarnings));
  return {
    file,
    problems: [],
    warnings,
    obstacles,
    refusals,
    remarks: [...fileWarnings(file.components), ...sockets.flat(), ...passwordFileWarnings(file.fleet?.store?.passwordFile)],
  };
}

/** Each obstacle is a sentence with its cause and its cure. */
async function preflightProblems(file: ReknitFile, { replaces, ...options }: CheckOptions): Promise<readonly string[]> {
  const obstacles = new Set<string>();
  const attempt = async <Result>(check: () => Result): Promise<Result | undefined> => {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof OperationError) && !(error instanceof AgentError)) throw error;
      obstacles.add(error.message);
      return undefined;
    }
  };
  const plan = await attempt(() => planUp(file, { ...options, data: directoryToStart(options.data, file) }));
  if (plan === undefined) return [...obstacles];
  const { dataDir, layout, host } = plan;
  const named = host && (await attempt(() => withRecordedNames(file, { dataDir, host: host.seat.host, asks: 'never' })));
  const components = componentsOn(host, named ?? file);
  const tls = file.tls ?? (await attempt(() => rememberedTls(dataDir, layout)));
  const config = agentConfigOf(dataDir, layout, { ...file, components, host, tls, keyspacePorts: keyspacePortsOf(file.cluster) });
  const checks: readonly Check[] = [
    () => host && requireOwnAddress(host),
    () => readLayout(dataDir) ?? requireUsableDirectory(dataDir, layout),
    // A new directory gets a new secret, unless it is that of a fleet.
    () => (host !== undefined || readLayout(dataDir) !== undefined) && readSecret(host?.secretFile ?? secretPath(dataDir)),
    () => checkCertificate(tls, host),
    () => requireEtcdFiles(layout),
    ...[file, ...components].map(
      ({ backup }) =>
        () =>
          backup && checkBackupFiles(backup),
    ),
    ...components.flatMap(programChecks),
    ...components.map((each) => () => requireListenable(each)),
    ...components.flatMap((each) => reloadChecks(each, host?.seat.host)),
    ...(file.pages ?? []).map(
      (page) => () => 'command' in page && refuseMissing('a page command', { command: page.command[0], cwd: '.', env: {} }),
    ),
    ...portChecks({ ...plan, components }, config, replaces),
  ];
  const refusals = (await attempt(() => startRefusals(config))) ?? [];
  for (const check of checks) await attempt(check);
  return [
    ...obstacles,
    ...(await findPageProblems(file.pages ?? [], process.env)),
    ...refusals,
    ...untrustedFiles(plan),
    ...sharedPorts(config, layout),
    ...(file.backup ? backupWarnings(file.backup, dataDir) : []),
  ];
}

/** The agent and each node refuse a directory of theirs that holds a link, or a file of another user. */
const untrustedFiles = ({ dataDir, layout }: UpPlan): readonly string[] =>
  [dirname(agentConfigPath(dataDir)), ...layout.nodes.map(({ name }) => nodeDirectory(dataDir, name))]
    .flatMap((directory) => findOwnershipProblem(directory) ?? [])
    .map(({ cause, cure }) => `${cause}; ${cure}`);

/** A component that only may come to this host needs its program here, too. */
function programChecks(component: ProcessComponent): readonly Check[] {
  const instance = withEnvFiles(instantiate(component, { instance: 1, port: component.ports[0] }));
  const { detect, verify, hooks = {}, runs = [], reload } = instance;
  const { drain, undrain } = component.rollout ?? {};
  const ofRollout = [drain, undrain].flatMap((each) => each ?? []);
  const commands = [
    ...Object.values(hooks),
    ...runs,
    ...ofRollout,
    ...(reload !== undefined && 'command' in reload ? [reload] : []),
  ];
  const probes = [...detect.filter((spec) => spec.kind === 'probe'), ...verify.probes].map(({ probe }) => probe);
  return [
    () => requireExecutables([{ ...component, policy: { ...component.policy, hosts: [] } }]),
    () => requireSetUp(component),
    ...commands.map(
      ({ command: [command = ''] }) =>
        () =>
          refuseMissing(`a command of ${component.name}`, { ...instance, command }),
    ),
    ...probes
      .filter((probe) => probe.kind === 'command')
      .map(
        ({ command, cwd = '.', env = {} }) =>
          () =>
            refuseMissing(`a probe of ${component.name}`, { command, cwd, env }),
      ),
  ];
}

function requireSetUp(component: ProcessComponent): void {
  const instance = instantiate(component, { instance: 1, port: component.ports[0] });
  // What keeps it from starting at all has its own check.
  const obstacle = launchObstacle(instance) === undefined ? setUpObstacle(instance) : undefined;
  if (obstacle !== undefined) throw new OperationError(`cannot run ${component.name}: ${obstacle}`, 'then try again');
}

const reloadChecks = ({ upstreams = [] }: ProcessComponent, host = ''): readonly Check[] =>
  upstreams.flatMap(({ file, reload, hosts = [host] }) =>
    reload === undefined || !hosts.includes(host)
      ? []
      : [() => refuseMissing(`the reload for ${file}`, { command: reload.command[0] ?? '', cwd: reload.cwd, env: {} })],
  );

/** Ports that this very deployment holds are no obstacle, so that a file can be checked while it runs. */
function portChecks(
  { dataDir, layout, host, components }: UpPlan,
  config: AgentConfig,
  replaces: string | undefined,
): readonly Check[] {
  const exists = readLayout(dataDir) !== undefined;
  const own = [...(exists ? [dataDir] : []), ...(replaces === undefined ? [] : [resolve(replaces)])];
  const listening = listeningPorts();
  const isForeign = (port: number): boolean => listening.has(port) && !(exists && holderOf(port)?.name === 'reknit');
  // Programs such as nginx and Redis overwrite their environment, so only the journal knows them.
  const journalled = own.flatMap((each) => [...journalledInstances(each).values()].map(({ pid }) => pid));
  const isOurs = (pid: number): boolean =>
    journalled.includes(pid) ||
    [dataDir, ...own].some((each) => ownerOfProcess(pid)?.endsWith(`@${componentsDirectory(each)}`) === true);
  // A private store moves to free ports by itself.
  const here = layout.nodes.filter(({ home }) => layout.privateStore === undefined && home?.host === host?.seat.host);
  const nodeChecks = here
    .flatMap((node) =>
      [node.clientPort, node.peerPort].filter(isForeign).map((port) => ({ ...node, clientPort: port, peerPort: port })),
    )
    .map((node) => () => requireFreePorts({ nodes: [node] }, new Set()));
  const keyspaceChecks = here
    .flatMap((node) => keyspaceListeners(layout, node, configuredKeyspacePorts(config, layout)))
    .filter(({ port }) => isForeign(port))
    .map((listener) => () => requireFreeForKeyspaces([listener], host?.seat.address));
  const ours = socketsHeldBy((pid) => own.length > 0 && isOurs(pid));
  const mayBeTaken = (port: number): boolean => listening.get(port)?.some((socket) => !ours.has(socket)) === true;
  const componentChecks = components
    .map((each) => ({ ...each, ports: each.ports.slice(0, each.instances).filter(mayBeTaken) }))
    .map((each) => () => requireFreeForComponents([each], isOurs));
  const agentChecks = Object.entries({ 'fleet.hosts': config.gossip?.listen, metrics: config.metricsListen }).map(
    ([field, address]) =>
      () => {
        if (address !== undefined && isListenedOn(portIn(address), address) && isForeign(portIn(address)))
          throw inUse(portIn(address), `stop that process, or choose another port under  ${field}`);
      },
  );
  return [...nodeChecks, ...keyspaceChecks, ...componentChecks, ...agentChecks];
}
