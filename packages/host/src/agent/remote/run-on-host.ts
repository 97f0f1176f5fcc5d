// Runs a command on another host of the fleet. It needs this host's configuration and secret, but not its agent.
import type { ClusterSecret, Millis } from '@reknit/base';
import type { Network, Runtime } from '@reknit/runtime';
import { createNodeRuntime, TlsError } from '@reknit/runtime/node';
import { followSecretFile } from '../../secret-file.js';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { readSecret } from '../agent-files.js';
import { openAgentTls, openClusterTls, secureNetwork } from '../agent-tls.js';
import type { CommandKind, InputOf, ResultOf } from '../commands/table.js';
import type { KnownNames } from '../desired/instance-names.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { Channel, MARK, type Message, NAMES_MARK, type Origin } from './channel.js';

export interface RemoteCommand {
  readonly words: readonly string[];
  readonly origin: Origin;
  readonly onOutput: (stream: 'stdout' | 'stderr', text: string) => void;
}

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
  call<Kind extends CommandKind>(kind: Kind, input: InputOf<Kind>): Promise<ResultOf<Kind> | undefined>;
  /** @returns the exit code */
  run(command: RemoteCommand): Promise<number>;
}

export function peerAt(config: AgentConfig, address: string): Peer {
  const { clock, random, network, log } = createNodeRuntime({ log: { log: () => undefined } });
  const tls = openAgentTls(config, log);
  const secret = followSecretFile(config.secretFile, readSecret(config.secretFile));
  return peerOver({ clock, random, secret, network: tls === undefined ? network : secureNetwork(tls, log) }, address);
}

interface FleetAccess {
  readonly secretFile: string;
  readonly tls: AgentConfig['tls'];
  /** The default is that of Node.js. */
  readonly runtime?: Partial<Pick<Runtime, 'clock' | 'random' | 'network'>> | undefined;
}

/** Asks an agent for the names of the instances. A host that has never run can do that too. @throws AgentError */
export async function askForNames(
  { secretFile, tls, runtime }: FleetAccess,
  address: string,
  readyWithinMs: Millis,
): Promise<KnownNames> {
  const { clock, random, log, network: plain } = { ...createNodeRuntime({ log: { log: () => undefined } }), ...runtime };
  try {
    const network = tls === undefined ? plain : secureNetwork(openClusterTls(tls, log, undefined, tls.crl), log);
    const secret = followSecretFile(secretFile, readSecret(secretFile));
    const caller = { clock, random, network, secret, mark: NAMES_MARK, readyWithinMs };
    const last = await exchange(caller, address, { kind: 'call', command: {} });
    if (last.kind !== 'result') throw new AgentError('refused', 'its agent does not know the names of its instances');
    return last.result as KnownNames;
  } catch (error) {
    throw error instanceof TlsError ? new AgentError('bad-config', `tls: ${error.message}`) : error;
  }
}

const lost = (): AgentError => new AgentError('lost', 'the connection ended, and its agent may go on with the command');

export function peerOver(caller: Dialler, address: string): Peer {
  let hasAnswered = false;
  return {
    async call<Kind extends CommandKind>(kind: Kind, input: InputOf<Kind>) {
      const last = await exchange(caller, address, { kind: 'call', command: { ...input, kind } }).catch((error: unknown) => {
        // An agent that exits between two calls looks like one that has never taken the command.
        throw hasAnswered ? lost() : error;
      });
      hasAnswered = true;
      if (last.kind === 'error') throw new AgentError('refused', last.text);
      // The agent has proved the secret, so what it sends has the shape that the table gives it.
      return last.kind === 'result' ? (last.result as ResultOf<Kind>) : undefined;
    },
    async run({ words, origin, onOutput }) {
      const last = await exchange(caller, address, { kind: 'run', words, origin }, onOutput);
      return last.kind === 'exit' ? last.code : 1;
    },
  };
}

/** Resolves with the agent's last message, which is `ready` if it cannot take the request. */
function exchange(caller: Dialler, address: string, request: Message, onOutput?: RemoteCommand['onOutput']): Promise<Message> {
  const dialler = caller.random.bytes(NONCE_BYTES);
  return new Promise((resolve, reject) => {
    let channel: Channel | undefined;
    let hasBegun = false;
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
      if (message.kind === 'output') return onOutput?.(message.stream, message.text);
      if (message.kind === 'ready' && !hasBegun && (request.kind === 'run' || message.takesCalls === true)) {
        hasBegun = true;
        deadline.cancel();
        // The agent takes a large frame only after a small one has proved the secret.
        open.send({ kind: 'alive' });
        return open.send(request);
      }
      resolve(message);
      session.close();
    };
    const session = caller.network.connect(address, {
      onFrame: (frame) => {
        if (channel === undefined) channel = new Channel(session, caller, { dialler, listener: frame.slice() }, 'dialler');
        else onSealed(channel, frame);
      },
      onClose: (reason) => {
        deadline.cancel();
        channel?.end();
        if (hasBegun) reject(lost());
        else if (reason === 'failed' || reason === 'refused') reject(new AgentError('not-running', 'its agent does not answer'));
        else reject(new AgentError('outdated', 'its agent is older, or was started without  fleet.remoteCommands'));
      },
    });
    session.send([dialler, Uint8Array.of(caller.mark ?? MARK)]);
  });
}
