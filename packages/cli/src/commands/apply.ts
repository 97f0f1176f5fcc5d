// `reknit apply` and `reknit scale`: they check a declaration, show its difference, hand it to the agent and follow the rollout.

import { isDeepStrictEqual } from 'node:util';
import { type ProcessComponent, subjectsOf } from '@reknit/drivers';
import type { ApplyAnswer, ApplyRequest, Declaration, Rollout } from '@reknit/host/agent';
import { CliError } from '../cli-error.js';
import { checkBackupFiles } from '../cluster/check-backup.js';
import { requireUsablePages } from '../cluster/check-pages.js';
import { DATA_DEFAULT, deploymentIn, namedDirectory, nearestDirectory } from '../cluster/deployment.js';
import { requireExecutables } from '../cluster/executables.js';
import { refuseOtherCluster, requireSameFleet } from '../cluster/fixed-settings.js';
import { componentsOn, isFixed } from '../cluster/fleet-host.js';
import { inUse, isListenedOn } from '../cluster/ports.js';
import { queryAgent } from '../cluster/query-agent.js';
import { followRollout, sendDeclaration } from '../cluster/rollout-client.js';
import { readSettingsFile } from '../cluster/settings.js';
import { unenforcedLimits } from '../cluster/unenforced-limits.js';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { plural } from '../output/format.js';
import { jsonDocument } from '../output/json.js';
import { progressPrinter, showChanges, showOutcome } from '../output/rollout.js';
import { createTerminal, silentTerminal, type Terminal } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface ChangeOptions {
  readonly data?: string;
  readonly dryRun?: boolean;
  readonly json?: boolean;
}

type Request = Omit<ApplyRequest, 'by' | 'dryRun'>;

export async function apply({ file, ...options }: ChangeOptions & { readonly file: string }): Promise<number> {
  const read = await readSettingsFile(file, 'nothing was changed');
  // An empty file reads as a cluster with default settings. More likely it was cut short, and it would remove every component.
  if (read.components.length === 0 && Object.keys(read.cluster ?? {}).length === 0 && read.backup === undefined)
    throw new CliError(`${file} declares nothing`, 'to stop everything, use  reknit down', EXIT.usage);
  const { dataDir, layout, config } = deploymentIn(namedDirectory(options.data) ?? read.data ?? DATA_DEFAULT);
  refuseOtherCluster(read, layout);
  const host = requireSameFleet(read, layout, config);
  const components = host === undefined ? read.components : componentsOn(host.gossip.host, read.components);
  if (components.length + config.nodes.length === 0)
    throw new CliError(`${file} declares nothing for this host`, 'to stop everything here, use  reknit down', EXIT.usage);
  const declaration = { components, pages: read.pages ?? [], backup: read.backup };
  if (read.backup !== undefined && !isDeepStrictEqual(read.backup, config.backup)) {
    await checkBackupFiles(read.backup);
    await requireBackup(dataDir, declaration);
    const { tryBackupPlace } = await import('../cluster/try-backup-place.js');
    await tryBackupPlace(dataDir, { next: read.backup, current: config.backup }, options.dryRun === true ? 'read' : 'write');
  }
  if (!isDeepStrictEqual(declaration.pages, config.pages ?? [])) await requireUsablePages(dataDir, declaration.pages);
  return await change(dataDir, { declaration, scope: 'everything' }, options);
}

/** An older agent would accept the declaration and leave the backup out. @throws CliError */
async function requireBackup(dataDir: string, declaration: Declaration): Promise<void> {
  const { changes } = await sendDeclaration(dataDir, { declaration, scope: 'everything', by: userName(), dryRun: true });
  if (changes.some(({ component, causes }) => component === undefined && causes.includes('backup'))) return;
  throw new CliError('the running agent is too old for  backup:', 'replace it first, as docs/upgrading.md says', EXIT.usage);
}

export async function scale(name: string, instances: number, options: ChangeOptions): Promise<number> {
  const { dataDir, config } = deploymentIn(nearestDirectory(options.data));
  const { components = [], pages = [], backup, revision = 1 } = config;
  const component = components.find((each) => each.name === name);
  if (component === undefined) {
    const names = components.map((each) => each.name).join(', ');
    const cure = names === '' ? 'the nodes of the store are changed with  reknit member' : `there are ${names}`;
    throw new CliError(`there is no component "${name}" in ${dataDir}`, cure, EXIT.usage);
  }
  requireScalable(component, instances);
  const scaled = components.map((each) => (each === component ? { ...each, instances } : each));
  return await change(
    dataDir,
    { declaration: { components: scaled, pages, backup }, scope: 'instances', basedOn: revision },
    options,
  );
}

function requireScalable({ name, ports, observe }: ProcessComponent, instances: number): void {
  if (observe !== undefined) throw new CliError(`${name} is only observed`, 'scale it where it is started', EXIT.usage);
  if (ports.length === 0 || ports.length >= instances) return;
  throw new CliError(
    `${name} has ${plural(ports.length, 'port')} (${ports.join(', ')}), too few for ${instances} instances`,
    `give it more in reknit.yaml, for example with  instances: ${instances}  and  ports: ${ports[0]} , and use  reknit apply -f FILE`,
    EXIT.usage,
  );
}

async function change(dataDir: string, request: Request, { dryRun = false, json = false }: ChangeOptions): Promise<number> {
  const terminal = json ? silentTerminal() : createTerminal();
  const by = userName();
  const preview = await sendDeclaration(dataDir, { ...request, by, dryRun: true });
  requireStartable(request.declaration.components, preview);
  const { changes, revision, rollout: begun } = dryRun ? preview : await sendDeclaration(dataDir, { ...request, by, dryRun });
  if (changes.length === 0 && begun === undefined && !dryRun) await requireRunning(dataDir, request.declaration.components);
  if (changes.length === 0) terminal.line(`  Nothing to do: revision ${revision} in ${dataDir} runs as declared.`);
  else showChanges(terminal, changes);
  if (changes.length > 0) for (const warning of unenforcedLimits(request.declaration.components)) note(terminal, warning);
  if (dryRun && changes.length > 0) terminal.line('  This was a dry run: nothing was changed.');
  const rollout = begun === undefined ? undefined : await follow(dataDir, begun, terminal);
  const outcome = rollout?.phase ?? (changes.length === 0 ? 'unchanged' : 'dry-run');
  if (json) jsonDocument({ format: 1, dataDir, outcome, revision, changes, steps: rollout?.steps ?? [] });
  return rollout === undefined || outcome === 'applied' ? EXIT.ok : EXIT.failed;
}

/** The same file again, after a rollout that failed or with a program that was given up, must not look like a success. @throws CliError */
async function requireRunning(dataDir: string, components: readonly ProcessComponent[]): Promise<void> {
  const { answer: status } = await queryAgent(dataDir, (agent) => agent.status());
  const declared = components.filter(({ observe }) => observe === undefined).flatMap(subjectsOf);
  const down = status?.subjects.find(({ subject, state }) => state === 'halted' && declared.includes(subject));
  if (down === undefined) return;
  throw new CliError(
    `the declaration is unchanged, but ${down.subject} does not run${down.reason === undefined ? '' : `: ${down.reason}`}`,
    `correct that, and start it with  reknit restart ${down.subject}`,
  );
}

/**
 * Checks in advance what it can, so that no instance is stopped for a change that must fail.
 * @throws CliError
 */
function requireStartable(components: readonly ProcessComponent[], { changes, newPorts }: ApplyAnswer): void {
  const starts = changes.filter(({ kind, instances }) =>
    instances === undefined ? kind === 'added' || kind === 'restarted' : instances.to > instances.from,
  );
  const started = components.filter(({ name }) => starts.some(({ component }) => component === name));
  requireExecutables(started);
  for (const { subject, port } of newPorts) {
    const owner = started.find(({ name }) => subject.slice(0, subject.lastIndexOf('-')) === name);
    if (owner !== undefined && isFixed(owner) && isListenedOn(port))
      throw inUse(port, `${subject} was to have it: end that process, or give ${owner.name} other ports`);
  }
}

async function follow(dataDir: string, begun: Rollout, terminal: Terminal): Promise<Rollout> {
  const rollout = await followRollout(dataDir, begun, {
    onProgress: progressPrinter(terminal),
    onAgentLost: () => note(terminal, 'the agent has ended; waiting for the next one, which goes on with the change'),
  });
  showOutcome(terminal, rollout);
  return rollout;
}
