// Runs a command on another host of the fleet. It needs this host's configuration and secret, but not its agent.

import { type ClusterSecret, deferred, type Millis } from '@reknit/base';
import { codeAndValues } from '@reknit/base/codes';
import type { Network, Runtime } from '@reknit/runtime';
import { createNodeRuntime, TlsError } from '@reknit/runtime/node';
import { followSecretFile } from '../../secret-file.js';
import type { AgentConfig } from '../agent-config.js';
import { AgentClient, type AgentConnection, connectionOf } from '../agent-connection.js';
import { AgentError } from '../agent-error.js';
import { readSecret } from '../agent-files.js';
import { openClusterTls, secureNetwork } from '../agent-tls.js';
import type { CommandKind, InputOf, ResultOf } from '../commands/table.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { Channel, MARK, type Message, NAMES_MARK } from './channel.js';

export interface Dialler extends Pick<Runtime, 'clock' | 'random'> {
  readonly network: Network;
  readonly secret: ClusterSecret;
  readonly mark?: number;
  readonly readyWithinMs?: Millis;
}

const READY_WITHIN_MS = 10_000;

type OnOutput = (text: string) => void;

/** Each request is a session of its own. @throws AgentError */
export interface Peer {
  /** @param onOutput gets what a task prints */
  call<Kind extends CommandKind>(kind: Kind, input: InputOf<Kind>, onOutput?: OnOutput): Promise<ResultOf<Kind>>;
  /** Opens a session for many calls and for events. */
  connect(): Promise<AgentConnection>;
}

export interface Peers {
  /** @throws AgentError if the fleet has no such host */
  readonly peerOf: (host: string) => Peer;
}

export const peerAt = (config: AgentConfig, address: string, runtime?: FleetAccess['runtime']): Peer =>
  peerOver(diallerOf({ secretFile: config.secretFile, tls: config.tls, runtime }), address);

interface FleetAccess {
  readonly secretFile: string;
  readonly tls: AgentConfig['tls'];
  /** The default is that of Node.js. */
  readonly runtime?: Partial<Pick<Runtime, 'clock' | 'random' | 'network'>> | undefined;
}

/** Asks an agent for the names of the instances. A host that has never run can do that too. @throws AgentError */
export async function askForNames(access: FleetAccess, address: string, readyWithinMs: Millis): Promise<KnownNames> {
  using link = await openLink({ ...diallerOf(access), mark: NAMES_MARK, readyWithinMs }, address);
  return await link.client.request('names', {});
}

function diallerOf({ secretFile, tls, runtime }: FleetAccess): Dialler {
  const { clock, random, log, network: plain } = { ...createNodeRuntime({ log: { log: () => undefined } }), ...runtime };
  try {
    const network = tls === undefined ? plain : secureNetwork(openClusterTls(tls, log, undefined, tls.crl), log);
    return { clock, random, network, secret: followSecretFile(secretFile, readSecret(secretFile)) };
  } catch (error) {
    throw error instanceof TlsError ? new AgentError('bad-config', `tls: ${error.message}`) : error;
  }
}

export const peerOver = (caller: Dialler, address: string): Peer => ({
  async call(kind, input, onOutput) {
    using link = await openLink(caller, address, onOutput);
    return await connectionOf(link.client, address).call(kind, input);
  },
  connect: async () => connectionOf((await openLink(caller, address)).client, address),
});

/** Returns the addresses of all agents by host, in the order of the file. */
export const addressesIn = ({ gossip }: AgentConfig): ReadonlyMap<string, string> =>
  new Map(Object.entries(gossip?.names ?? {}).map(([address, name]) => [name, address]));

type Link = Disposable & { readonly client: AgentClient };

/** Resolves once the agent has proved the secret. */
export function openLink(caller: Dialler, address: string, onOutput?: OnOutput): Promise<Link> {
  const { promise, resolve, reject } = deferred<Link>();
  const dialler = caller.random.bytes(NONCE_BYTES);
  let channel: Channel | undefined;
  const client = new AgentClient({
    send: (call) => channel!.send({ kind: 'call', ...call }),
    close: () => session.close(),
  });
  const fail = (error: AgentError): void => {
    reject(error);
    session.close();
  };
  const silent = (): AgentError => new AgentError('not-running', 'its agent does not answer');
  const deadline = caller.clock.after(caller.readyWithinMs ?? READY_WITHIN_MS, () => fail(silent()));
  const onMessage = (message: Message | undefined): void => {
    if (message === undefined) return fail(new AgentError('not-authenticated', 'it has another secret'));
    if (message.kind === 'output') onOutput?.(message.text);
    if (message.kind === 'event' || message.kind === 'result') client.onMessage(message);
    if (message.kind === 'error') client.onMessage({ id: message.id, error: message.text, ...codeAndValues(message) });
    if (message.kind !== 'ready') return;
    deadline.cancel();
    // The agent takes a large frame only after a small one has proved the secret.
    channel!.send({ kind: 'alive' });
    client.protocol = message.protocol;
    resolve({ client, [Symbol.dispose]: client.transport.close });
  };
  const session = caller.network.connect(address, {
    onFrame: (frame) => {
      if (channel === undefined) channel = new Channel(session, caller, { dialler, listener: frame.slice() }, 'dialler');
      else onMessage(channel.open(frame));
    },
    onClose: (reason) => {
      deadline.cancel();
      channel?.end();
      client.onClose();
      if (reason === 'failed' || reason === 'refused') reject(silent());
      else reject(new AgentError('takes-no-commands', 'its agent was started without  fleet.remoteCommands'));
    },
  });
  session.send([dialler, Uint8Array.of(caller.mark ?? MARK)]);
  return promise;
}
