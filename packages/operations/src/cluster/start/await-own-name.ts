// Holds the start of a fleet's host back until its DNS name leads to it. Its programs bind that name, and its agent probes them there.
import { checkForwardedName, checkOwnName, isDnsName, type NameCheck, waitForName } from '@reknit/runtime/node';
import { OperationError } from '../../common/operation-error.js';
import { isAgentRunning } from '../agent/agent-launcher.js';
import type { FleetHost } from '../layout/fleet-host.js';
import { portIn } from '../layout/layout.js';

/** Rejects with OperationError if the time is up. A running agent has bound its addresses already. */
export async function awaitOwnName(dataDir: string, host: FleetHost | undefined, tell: (text: string) => void): Promise<void> {
  if (host === undefined || !isDnsName(host.seat.address) || (await isAgentRunning(dataDir))) return;
  const name = host.seat.address;
  const { listenHost, listen } = host.gossip;
  const check = (): Promise<NameCheck> =>
    listenHost === undefined ? checkOwnName(name, 'all') : checkForwardedName({ name, listenHost, port: portIn(listen) });
  const found = await waitForName(check, tell);
  if (found.ok) return;
  const cure = 'correct its DNS record or  fleet.hosts ; if that address is forwarded to this machine, set  fleet.listen';
  throw new OperationError(`host ${host.seat.host} cannot start: ${found.problem}`, cure);
}
