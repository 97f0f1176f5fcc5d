// Runs a command that any host can answer from the operator's machine, over ssh. It needs no `fleet.remoteCommands`.
import { invalidError, unreachableError } from '../common/operation-error.js';
import { readFleetFolder, readLogin } from './fleet-folder.js';
import { allInstalled, chooseHost, type Forwarded } from './forward.js';
import type { RemoteHost } from './remote-host.js';
import { Ssh } from './ssh.js';

interface Query extends Pick<Forwarded, 'words' | 'file' | 'askPassword' | 'onLine'> {
  readonly host: string | undefined;
  readonly isForAll: boolean;
  /** It runs until this process ends. */
  readonly isEndless: boolean;
}

const EXIT_UNREACHABLE = 3;

/** @returns the highest exit code @throws OperationError */
export async function queryFleet(dir: string, query: Query): Promise<number> {
  const { words, isForAll, isEndless, onLine } = query;
  const folder = readFleetFolder(dir, query.file, 'settings');
  const names = folder.machines.map(({ name }) => name);
  if (query.host !== undefined && !names.includes(query.host))
    throw invalidError(`there is no host "${query.host}" in the fleet`, `there are ${names.join(', ')}`);
  using ssh = new Ssh(readLogin(dir), query.askPassword);
  const hosts = await (isForAll ? allInstalled(ssh, folder, dir) : chooseHost(ssh, folder, query.host));
  if (hosts.length === 0)
    throw unreachableError(`no host of ${dir} has answered`, 'mend what is named above, or run  reknit install');
  onLine('stderr', `The fleet of ${folder.file}, through host ${hosts.map(({ name }) => name).join(', ')}:`);
  const run = async (host: RemoteHost): Promise<number> => (await host.reknit(words, { onLine, isEndless })).code;
  // The loss of one host does not hide the lines of the others.
  const lost = (error: Error): number => {
    onLine('stderr', `reknit: ${error.message}`);
    return EXIT_UNREACHABLE;
  };
  const codes = isForAll && hosts.length < names.length ? [EXIT_UNREACHABLE] : [];
  if (isEndless) codes.push(...(await Promise.all(hosts.map((host) => run(host).catch(lost)))));
  else for (const host of hosts) codes.push(await run(host).catch(lost));
  return Math.max(...codes);
}
