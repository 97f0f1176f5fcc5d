// Brings the dashboard of a fleet to the operator's computer. A host serves it on its loopback, so each connection travels over ssh.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { parseJson } from '@reknit/base';
import type { DashboardLink } from '../cluster/agent/dashboard-login.js';
import { unreachableError } from '../common/operation-error.js';
import { warnings } from '../common/progress.js';
import { readFleetFolder, readLogin } from './fleet-folder.js';
import { chooseHost } from './forward.js';
import { HostError } from './host-error.js';
import { type AskPassword, failureOf, type RemoteShell, Ssh } from './ssh.js';

/** Each takes a process of ssh, and a browser opens six. */
const CONNECTIONS_MAX = 32;

export interface FleetDashboard extends DashboardLink {
  readonly host: string;
  /** The link works only while this process runs. */
  readonly isTunnelled: boolean;
}

/** Logs in on the first host that runs. The tunnel lasts until `use` has ended. @throws OperationError */
export async function withFleetDashboard(
  dir: string,
  { readOnly, askPassword }: { readonly readOnly: boolean; readonly askPassword: AskPassword },
  use: (dashboard: FleetDashboard) => Promise<void>,
): Promise<void> {
  using ssh = new Ssh(readLogin(dir), askPassword);
  const [host] = await chooseHost(ssh, readFleetFolder(dir, undefined, 'settings'));
  if (host?.machine.facts.isActive !== true)
    throw unreachableError(
      `no running host of ${dir} can be reached`,
      'fix what is named above, or start them with  reknit install',
    );
  const ended = await host.reknit(['dashboard', '--json', ...(readOnly ? ['--read-only'] : [])]);
  if (ended.code !== 0) throw new HostError(host.name, failureOf(ended), 'see  reknit status');
  const { url, link, token, expiresAt }: DashboardLink = Object(parseJson(ended.output));
  const login = { host: host.name, token, expiresAt };
  // With HTTPS it listens at the host's address in the fleet.
  if (url.startsWith('https:')) return await use({ ...login, url, link, isTunnelled: false });
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket.once('close', () => sockets.delete(socket)));
    relay(socket, host.shell, new URL(url).host);
  });
  server.maxConnections = CONNECTIONS_MAX;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const here = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  try {
    await use({ ...login, url: here, link: `${here}${new URL(link).hash}`, isTunnelled: true });
  } finally {
    server.close();
    for (const socket of sockets) socket.destroy();
  }
}

function relay(socket: Socket, shell: RemoteShell, address: string): void {
  const child = shell.dial(address);
  const end = (): void => void socket.destroy();
  child.once('error', end).stdin.on('error', end);
  createInterface(child.stderr).on('line', (line) => warnings.publish(`warning: ssh: ${line}`));
  socket.on('error', end).once('close', () => child.kill());
  socket.pipe(child.stdin);
  child.stdout.pipe(socket);
}
