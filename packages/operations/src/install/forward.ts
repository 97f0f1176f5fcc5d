// Runs a command with --fleet from the operator's machine: over ssh, on the first host that runs. For `apply` the file goes along.
import { withSectionsOf } from '@reknit/config/read';
import { invalidError, OperationError, reasonOf, unreachableError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { sharedYamlPath } from '../machines/plan-init.js';
import { areEquivalent, type FleetFolder, readFleetFolder, readLogin, withDeclarationOf, YAML } from './fleet-folder.js';
import { isEdited, isOfThisCluster } from './inspect.js';
import { RemoteHost, stagedName } from './remote-host.js';
import { type AskPassword, type OnLine, Ssh } from './ssh.js';

export interface Forwarded {
  /** The command line after `reknit`, without its file. */
  readonly words: readonly string[];
  readonly file: string | undefined;
  /** Whether the command reads the declaration in the file, and whether it deploys it. */
  readonly use: 'none' | 'dry-run' | 'deploy';
  readonly askPassword: AskPassword;
  readonly onLine: OnLine;
}

const warn = (text: string): void => warnings.publish(`warning: ${text}`);

/** @returns the exit code @throws OperationError */
export async function forwardToFleet(dir: string, command: Forwarded): Promise<number> {
  const { words, use } = command;
  // A host's data directory means nothing on the operator's machine.
  const cancel = `apply --cancel --fleet${dir === 'fleet' ? '' : ` -f ${sharedYamlPath(dir)}`}`;
  const onLine: OnLine = (stream, line) =>
    command.onLine(
      stream,
      line.replace(/apply --cancel --data \S+$/, () => cancel),
    );
  const folder = readFleetFolder(dir, command.file, use === 'none' ? 'settings' : 'all');
  if (folder.settings.fleet?.remoteCommands !== true)
    throw invalidError(
      'the hosts of this fleet take no commands from each other',
      `add  remoteCommands: true  below  fleet:  in ${folder.file}, and run  reknit install`,
    );
  using ssh = new Ssh(readLogin(dir), command.askPassword);
  const hosts: RemoteHost[] = [];
  for (const machine of folder.machines) {
    const host = await ssh
      .connect(machine)
      .then((shell) => RemoteHost.open(shell, folder, machine))
      .catch((error: unknown) => void warn(reasonOf(error)));
    if (host === undefined) continue;
    if (isOfThisCluster(host.machine) && host.machine.facts.yaml !== undefined) hosts.push(host);
    else warn(`${host.name}: the cluster of ${dir} is not installed there`);
    if (use === 'none' && hosts.some(isActive)) break;
  }
  const runner = hosts.find(isActive);
  if (runner === undefined) throw unreachableError(`no running host of ${dir} can be reached`, 'start them with  reknit install');
  onLine('stderr', `The fleet of ${folder.file}, through host ${runner.name}:`);
  return use === 'none'
    ? (await runner.reknit(words, { onLine })).code
    : await applyThrough(runner, hosts, folder, { ...command, onLine });
}

const isActive = ({ machine }: RemoteHost): boolean => machine.facts.isActive;

/** Every host gets the file, for its next start and because older agents read their own copy. It counts only once it is deployed. */
async function applyThrough(
  runner: RemoteHost,
  hosts: readonly RemoteHost[],
  folder: FleetFolder,
  { words, use, onLine }: Forwarded,
): Promise<number> {
  if (use === 'deploy' && hosts.some(({ machine }) => machine.facts.isLocked))
    throw new OperationError('reknit install  is at work on this fleet', 'wait until it has finished');
  if (hosts.some((host) => yamlFor(host, folder) !== folder.text))
    warn(`the other settings in ${folder.file} differ from those of the hosts; roll them out with  reknit install`);
  const staged = stagedName();
  const path = `${folder.configDir}/${staged}`;
  const tolerate = (error: unknown): void => warn(reasonOf(error));
  try {
    await runner.stage(staged, yamlFor(runner, folder));
    await Promise.all(
      hosts.filter((host) => host !== runner).map((host) => host.stage(staged, yamlFor(host, folder)).catch(tolerate)),
    );
    const { code } = await runner.reknit([...words, '-f', path], {
      onLine: (stream, line) => onLine(stream, line.replaceAll(path, folder.file)),
    });
    // The command also exits with 1 if it has changed only some hosts.
    const keep = async (host: RemoteHost): Promise<void> => {
      if (code === 0 || (code === 1 && isActive(host) && (await host.differenceFrom(staged)) === undefined))
        await commit(host, staged, folder);
    };
    if (use === 'deploy') await Promise.all(hosts.map((host) => keep(host).catch(tolerate)));
    return code;
  } finally {
    await Promise.allSettled(hosts.map((host) => host.discard(staged)));
  }
}

/** Returns the folder's declaration with the host's settings. `apply` also creates keyspaces. */
function yamlFor({ machine }: RemoteHost, { text }: FleetFolder): string {
  const merged = withSectionsOf(withDeclarationOf(text, machine.facts.yaml!), {
    source: text,
    paths: [['cluster', 'keyspaces']],
  });
  return areEquivalent(merged, text) ? text : merged;
}

async function commit(host: RemoteHost, staged: string, folder: FleetFolder): Promise<void> {
  const [yaml, wasEdited] = [yamlFor(host, folder), isEdited(host.machine, YAML)];
  if (yaml === host.machine.facts.yaml && !wasEdited) return;
  if (wasEdited && yaml !== host.machine.facts.yaml)
    warn(`${host.name}: ${YAML} was edited on the host, and that version is kept as ${await host.keepCopy(YAML)}`);
  await host.commit(staged, wasEdited && yaml !== folder.text ? 'edited' : 'installed');
}
