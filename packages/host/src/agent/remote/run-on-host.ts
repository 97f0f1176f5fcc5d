// Runs a command on another host of the fleet. It needs this host's configuration and secret, but not its agent.

import { type ClusterSecret, deferred, type Millis, messageOf } from '@reknit/base';
import type { Network, Runtime } from '@reknit/runtime';
import { createNodeRuntime, TlsError } from '@reknit/runtime/node';
import { followSecretFile } from '../../secret-file.js';
import type { AgentConfig } from '../agent-config.js';
import { AgentClient, type AgentConnection, connectionOf } from '../agent-connection.js';
import { AgentError } from '../agent-error.js';
import { readSecret } from '../agent-files.js';
import { openClusterTls, secureNetwork } from '../agent-tls.js';
import type { CommandKind, InputOf, ResultOf } from '../commands/table.js';
import { UNKNOWN_COMMAND } from '../control-protocol.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import type { RemoteCommand } from './arguments.js';
import { Channel, MARK, type Message, NAMES_MARK } from './channel.js';

interface Dialler extends Pick<Runtime, 'clock' | 'random'> {
  readonly network: Network;
  readonly secret: ClusterSecret;
  readonly mark?: number;
  readonly readyWithinMs?: Millis;
}

const READY_WITHIN_MS = 10_000;

/** Each request is a session of its own. @throws AgentError */
export interface Peer {
  /** Resolves with undefined, and has sent nothing, if the agent is an older one that takes only arguments. */
  call<Kind extends CommandKind>(
    kind: Kind,
    input: InputOf<Kind>,
    onOutput?: RemoteCommand['onOutput'],
  ): Promise<ResultOf<Kind> | undefined>;
  /** Opens a session for many calls and for events. */
  connect(): Promise<AgentConnection>;
  /** @returns the exit code */
  run(command: RemoteCommand): Promise<number>;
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
  const last = await exchange({ ...diallerOf(access), mark: NAMES_MARK, readyWithinMs }, address, { kind: 'call', command: {} });
  if (last.kind !== 'result') throw new AgentError('refused', 'its agent does not know the names of its instances');
  return last.result as KnownNames;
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

const lost = (): AgentError => new AgentError('lost', 'the connection ended, and its agent may still be running the command');

export function peerOver(caller: Dialler, address: string): Peer {
  return {
    async call<Kind extends CommandKind>(kind: Kind, input: InputOf<Kind>, onOutput?: RemoteCommand['onOutput']) {
      const last = await exchange(caller, address, { kind: 'call', command: { ...input, kind } }, onOutput);
      if (last.kind === 'error') throw new AgentError('refused', last.text);
      // The agent has proved the secret, so what it sends has the shape that the table gives it.
      return last.kind === 'result' ? (last.result as ResultOf<Kind>) : undefined;
    },
    connect: () => connect(caller, address),
    async run({ words, origin, onOutput }) {
      const last = await exchange(caller, address, { kind: 'run', words, origin }, onOutput);
      return last.kind === 'exit' ? last.code : 1;
    },
  };
}

/** Resolves with the agent's last message, which is `ready` if it cannot take the request. */
async function exchange(
  caller: Dialler,
  address: string,
  request: Message,
  onOutput?: RemoteCommand['onOutput'],
): Promise<Message> {
  const link = await openLink(caller, address);
  return await new Promise<Message>((resolve, reject) => {
    if (request.kind === 'call' && !link.takesCalls) return resolve({ kind: 'ready' });
    link.onMessage = (message) => (message.kind === 'output' ? onOutput?.(message.stream, message.text) : resolve(message));
    void link.closed.then(() => reject(lost()));
    link.send(request);
  }).finally(link.close);
}

async function connect(caller: Dialler, address: string): Promise<AgentConnection> {
  const link = await openLink(caller, address);
  const client = new AgentClient({ send: (call) => link.send({ kind: 'call', ...call }), close: link.close }, address);
  link.onMessage = (message) => {
    if (message.kind === 'event') client.onMessage(message);
    if (message.kind === 'result') client.onMessage({ id: message.id ?? 1, result: message.result });
    if (message.kind === 'error') client.onMessage({ id: message.id ?? 1, error: message.text });
  };
  void link.closed.then(() => client.onClose());
  return connectionOf(client);
}

/** Returns undefined for an older agent, which takes most commands only as arguments. @throws AgentError */
export const declarationOf = (peer: Peer): Promise<ResultOf<'declaration'> | undefined> =>
  peer.call('declaration', {}).catch((error: Error) => (error.message === UNKNOWN_COMMAND ? undefined : Promise.reject(error)));

/** Sends a command that `dispatch` has checked to another host. @throws AgentError */
export async function forward(
  caller: Dialler,
  { gossip }: AgentConfig,
  host: string,
  command: { kind: string; by?: string },
): Promise<unknown> {
  const address = Object.entries(gossip?.names ?? {}).find(([, name]) => name === host)?.[0];
  try {
    if (address === undefined) throw new Error('it is not in the fleet');
    const peer = peerOver(caller, address);
    if ((await declarationOf(peer)) === undefined) throw new Error('its agent is older; send the command there');
    return await peer.call(command.kind as never, { ...command, by: `${command.by}@${gossip?.host}` } as never);
  } catch (error) {
    throw new AgentError('refused', `host ${host}: ${messageOf(error)}`);
  }
}

interface Link {
  readonly takesCalls: boolean;
  readonly closed: Promise<void>;
  onMessage?: (message: Message) => void;
  send(message: Message): void;
  close(): void;
}

/** Resolves once the agent has proved the secret. */
function openLink(caller: Dialler, address: string): Promise<Link> {
  const closed = deferred<void>();
  const dialler = caller.random.bytes(NONCE_BYTES);
  return new Promise((resolve, reject) => {
    let channel: Channel | undefined;
    let link: Link | undefined;
    const fail = (error: AgentError): void => {
      reject(error);
      session.close();
    };
    const deadline = caller.clock.after(caller.readyWithinMs ?? READY_WITHIN_MS, () =>
      fail(new AgentError('not-running', 'its agent does not answer')),
    );
    const onSealed = (open: Channel, frame: Uint8Array): void => {
      const message = open.open(frame);
      if (message === undefined) return fail(new AgentError('not-authenticated', 'it has another secret'));
      if (message.kind === 'alive') return;
      if (message.kind !== 'ready') return link?.onMessage?.(message);
      deadline.cancel();
      // The agent takes a large frame only after a small one has proved the secret.
      open.send({ kind: 'alive' });
      const takesCalls = message.takesCalls === true;
      link ??= { takesCalls, closed: closed.promise, send: (each) => open.send(each), close: () => session.close() };
      resolve(link);
    };
    const session = caller.network.connect(address, {
      onFrame: (frame) => {
        if (channel === undefined) channel = new Channel(session, caller, { dialler, listener: frame.slice() }, 'dialler');
        else onSealed(channel, frame);
      },
      onClose: (reason) => {
        deadline.cancel();
        channel?.end();
        closed.resolve();
        if (reason === 'failed' || reason === 'refused') reject(new AgentError('not-running', 'its agent does not answer'));
        else reject(new AgentError('outdated', 'its agent is older, or was started without  fleet.remoteCommands'));
      },
    });
    session.send([dialler, Uint8Array.of(caller.mark ?? MARK)]);
  });
}
