// Runs a command on another host of the fleet. It needs this host's configuration and secret, but not its agent.
import type { ClusterSecret } from '@reknit/base';
import type { Network, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { followSecretFile } from '../../secret-file.js';
import type { AgentConfig } from '../agent-config.js';
import { AgentError } from '../agent-error.js';
import { readSecret } from '../agent-files.js';
import { openAgentTls, secureNetwork } from '../agent-tls.js';
import { NONCE_BYTES } from '../gossip/seal.js';
import { Channel, MARK, type Origin } from './channel.js';

export interface RemoteCommand {
  readonly words: readonly string[];
  readonly origin: Origin;
  readonly onOutput: (stream: 'stdout' | 'stderr', text: string) => void;
}

interface Caller extends Pick<Runtime, 'clock' | 'random'> {
  readonly network: Network;
  readonly secret: ClusterSecret;
}

const READY_WITHIN_MS = 10_000;

/** @returns its exit code @throws AgentError */
export function runOnHost(config: AgentConfig, address: string, command: RemoteCommand): Promise<number> {
  const { clock, random, network, log } = createNodeRuntime({ log: { log: () => undefined } });
  const tls = openAgentTls(config, log);
  const secret = followSecretFile(config.secretFile, readSecret(config.secretFile));
  return callAgent({ clock, random, secret, network: tls === undefined ? network : secureNetwork(tls, log) }, address, command);
}

export function callAgent(caller: Caller, address: string, { words, origin, onOutput }: RemoteCommand): Promise<number> {
  const dialler = caller.random.bytes(NONCE_BYTES);
  return new Promise((resolve, reject) => {
    let channel: Channel | undefined;
    let hasBegun = false;
    const fail = (error: AgentError): void => {
      reject(error);
      session.close();
    };
    const deadline = caller.clock.after(READY_WITHIN_MS, () => fail(new AgentError('not-running', 'its agent does not answer')));
    const onSealed = (open: Channel, frame: Uint8Array): void => {
      const message = open.open(frame);
      if (message === undefined) return fail(new AgentError('not-authenticated', 'it has another secret'));
      if (message.kind === 'output') onOutput(message.stream, message.text);
      if (message.kind === 'ready' && !hasBegun) {
        hasBegun = true;
        deadline.cancel();
        open.send({ kind: 'run', words, origin });
      }
      if (message.kind !== 'exit') return;
      resolve(message.code);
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
        if (hasBegun) reject(new AgentError('lost', 'the connection ended, and its agent may go on with the command'));
        else if (reason === 'failed' || reason === 'refused') reject(new AgentError('not-running', 'its agent does not answer'));
        else reject(new AgentError('outdated', 'its agent is older, or was started without  fleet.remoteCommands'));
      },
    });
    session.send([dialler, Uint8Array.of(MARK)]);
  });
}
