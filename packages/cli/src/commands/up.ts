// `reknit up`: nodes of a store, components, or both, in the foreground under one agent, until a signal.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import {
  awaitOwnName,
  DATA_DEFAULT,
  deployedDeclaration,
  deploymentIn,
  directoryToStart,
  hasCluster,
  isAgentRunning,
  isAnythingRunning,
  judgeStart,
  keepDeployed,
  keyspacePortsOf,
  type Layout,
  NO_FILE,
  namedDirectory,
  namedStartDeclaration,
  type OpenSettings,
  type PlanOptions,
  pathToStart,
  placementFlagsOf,
  planUp,
  type ReadSettings,
  readSettings,
  refusalOf,
  refuseAgentOfOtherContainer,
  rememberTryHere,
  requireLinux,
  resumeTakeovers,
  storageFlagsOf,
  type UpPlan,
  withJoining,
  withRecordedHosts,
  withRunningHomes,
} from '@reknit/operations/cluster';
import { invalidError, reasonOf, warnings } from '@reknit/operations/common';
import { ask, isAttended } from '../ask.js';
import { isInForeground } from '../invocation.js';
import { note } from '../output/events.js';
import { jsonLine } from '../output/json.js';
import { terminalFor } from '../output/terminal.js';
import { runDetached } from './detach.js';
import { runInForeground } from './foreground.js';
import { describeLayout } from './member-table.js';

export interface UpOptions extends PlanOptions {
  readonly file?: string;
  readonly json?: boolean;
  readonly detach?: boolean;
  readonly verbose?: boolean;
  readonly moved?: boolean;
  /** This process was started by `--detach`. */
  readonly inBackground?: boolean;
}

type Start = Parameters<typeof runInForeground>;

const FILE_NAMES = ['reknit.yaml', 'reknit.yml'];

export async function up({ detach, ...given }: UpOptions): Promise<number> {
  requireLinux();
  const file = Object.keys(given).every((name) => name === 'verbose') ? await askForFile() : undefined;
  const options = file === undefined ? given : { ...given, file };
  if (detach === true) return await runDetached(options);
  rememberTryHere(options);
  const start = await declaredStart(options).catch((error: unknown) => storedStart(error, options));
  const [{ dataDir, settings }] = start;
  if (settings.host !== undefined || settings.asStored === true) resumeTakeovers(dataDir);
  return await runInForeground(...start);
}

/** Returns the file of this folder, if a person wants it run. A script, and a command that attaches, are not asked. */
async function askForFile(): Promise<string | undefined> {
  const found = FILE_NAMES.find((name) => existsSync(name));
  if (found === undefined || !isAttended() || !isInForeground()) return undefined;
  if (await isAgentRunning(resolve(namedDirectory(undefined) ?? DATA_DEFAULT))) return undefined;
  const answer = await ask(`Run what ./${found} declares? With "n" a store starts without it. [Y/n] `);
  if (/^no?$/.test(answer ?? '')) return undefined;
  if (answer !== undefined && /^(y(es)?)?$/.test(answer)) return found;
  throw invalidError('nothing was started', `answer y or n, or use  reknit up -f ${found}`);
}

async function declaredStart(options: UpOptions): Promise<Start> {
  const { file, json = false, inBackground = false, verbose = false, moved: isMoved, ...rest } = options;
  const settings = file === undefined ? undefined : await readSettings(file, 'nothing was started');
  const written = settings?.file ?? NO_FILE;
  const data = pathToStart(directoryToStart(rest.data, written));
  const read = withRecordedHosts(file, written, data);
  const { tls, metricsPort } = read;
  const declaredKeyspaces = read.cluster?.keyspaces;
  await refuseAgentOfOtherContainer(resolve(data));
  await finishInterruptedRestore(resolve(data));
  const planned = planUp(read, { ...rest, data });
  // This comes before the questions to other hosts, whose names may be as late.
  await awaitOwnName(planned.dataDir, planned.host, (text) =>
    json ? jsonLine<'up'>({ kind: 'note', at: Date.now(), text }) : note(terminalFor({ json }), text),
  );
  const plan = await withRunningHomes(planned, read);
  const declaration = settings && (await safeDeclaration({ ...settings, file: read }, plan));
  const { dataDir, layout, components } = { ...plan, ...declaration };
  const host = await withJoining(plan, tls);
  const dashboardPort = rest.dashboardPort ?? read.cluster?.dashboardPort;
  const hasUndeclaredNodes = read.cluster === undefined && rest.nodes === undefined && hasCluster(layout);
  const hint = file !== undefined && hasUndeclaredNodes ? undeclaredNodesHint(file, dataDir) : unreadFileHint(file);
  const onlyAttaches = !hasCluster(layout) && components.length === 0 && (host ?? read.watch) === undefined;
  if (onlyAttaches) await requireAgent(dataDir, hint);
  const memberFlags = read.cluster && {
    storageFlags: storageFlagsOf(read.cluster),
    keyspacePorts: keyspacePortsOf(read.cluster),
    placementFlags: placementFlagsOf(read.cluster),
  };
  const declared = declaration && { ...declaration, ...memberFlags };
  return [
    {
      dataDir,
      layout,
      declaredKeyspaces,
      settings: { ...declared, host, tls, metricsPort, dashboardPort, isMoved, file: file && resolve(file) },
    },
    {
      command: 'reknit up',
      about: onlyAttaches ? dataDir : aboutBoth(layout, { components, watch: read.watch }, dataDir),
      terminal: terminalFor({ json }),
      json,
      hint: hint ?? (declaration?.source?.outlived && outlivedHint(file!)) ?? keptBackHint(file, declaration?.keptBack),
      isDetached: inBackground,
      isBrief: inBackground && !verbose && !json,
    },
  ];
}

/** A boot runs what is deployed, even if a refused change was left in the file. @throws OperationError */
async function safeDeclaration(settings: ReadSettings, plan: UpPlan): ReturnType<typeof namedStartDeclaration> {
  const { path, file } = settings;
  const judged = await judgeStart(settings, plan, 'start');
  if (judged.refused.length === 0) {
    keepDeployed(path, plan.dataDir, judged);
    return await namedStartDeclaration(path, file, plan);
  }
  const deployed = process.env.NOTIFY_SOCKET === undefined ? undefined : deployedDeclaration(plan.dataDir);
  if (deployed === undefined) throw refusalOf(path, judged.refused, 'nothing was started');
  warnings.publish(`warning: ${refusalOf(path, judged.refused, 'what was deployed before is started instead').message}`);
  return deployed;
}

/** A unit whose main process has failed cannot stop the programs that live on. So it takes them back even if the file has a mistake. */
async function storedStart(error: unknown, { data, json = false }: UpOptions): Promise<Start> {
  const directory = process.env.NOTIFY_SOCKET === undefined ? undefined : namedDirectory(data);
  if (directory === undefined || !(await isAnythingRunning(directory))) throw error;
  await refuseAgentOfOtherContainer(directory);
  const { dataDir, layout, config } = deploymentIn(directory);
  const { components = [], tls } = config;
  const hint = `warning: everything keeps running with its old settings, but the next start will fail: ${reasonOf(error)}`;
  return [
    { dataDir, layout, settings: { components, tls, asStored: true } },
    { command: 'reknit up', about: aboutBoth(layout, config, dataDir), terminal: terminalFor({ json }), json, hint },
  ];
}

/** The store's code is loaded only if a restore was killed after its commit. */
async function finishInterruptedRestore(dataDir: string): Promise<void> {
  if (existsSync(join(dataDir, 'restore.ready'))) (await import('@reknit/host/member')).finishRestore(dataDir);
}

/** A file is read only when it is named, because it runs commands. */
function unreadFileHint(named: string | undefined): string | undefined {
  const found = named === undefined ? FILE_NAMES.find((name) => existsSync(name)) : undefined;
  return found === undefined ? undefined : `./${found} is not read; to run what it declares, use  reknit up -f ${found}`;
}

const outlivedHint = (file: string): string =>
  `${file} has not changed since before the last revision of the fleet, so that revision stays in force; see  reknit history`;

const keptBackHint = (file: string | undefined, names: readonly string[] | undefined): string | undefined =>
  names &&
  `${file} still has a change of ${names.join(', ')} that was withdrawn, so this start leaves it out; to try it again, use  reknit apply -f ${file}`;

/** A plain `reknit up` creates nodes, and a later file does not remove them, because they may hold data. */
const undeclaredNodesHint = (file: string, dataDir: string): string =>
  `${file} declares no nodes, but ${dataDir} has some from an earlier start; to run without them, stop with  reknit down , and choose another directory with --data`;

/** Without nodes and without a file, `up` can only attach to a running agent. */
async function requireAgent(dataDir: string, hint: string | undefined): Promise<void> {
  if (await isAgentRunning(dataDir)) return;
  throw invalidError(
    `${dataDir} has no nodes, and none of its components is running`,
    hint ??
      'start them with the original command,  reknit run -- COMMAND  or  reknit up -f FILE ; for a cluster choose another directory with --data',
  );
}

function aboutBoth(
  layout: Layout,
  { components = [], watch }: Pick<OpenSettings, 'components' | 'watch'>,
  dataDir: string,
): string {
  const declared = [
    ...components.map(({ name, instances, schedule }) => (schedule ? name : `${name} × ${instances}`)),
    ...(watch ? ['the watch'] : []),
  ];
  if (hasCluster(layout)) return [describeLayout(layout, dataDir), ...declared].join(' · ');
  return [...(declared.length === 0 ? ['no components on this host'] : declared), dataDir].join(' · ');
}
