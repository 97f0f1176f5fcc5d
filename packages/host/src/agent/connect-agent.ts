// Connects to the control socket of a running agent. It finds the agent by its data directory, and both sides prove the secret.
import { closeSync, openSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { attempt } from '@reknit/base';
import { MAX_FRAME_BYTES, type Network } from '@reknit/runtime';
import { createNodeNetwork } from '@reknit/runtime/node';
import { AgentClient, type AgentConnection, connectionOf } from './agent-connection.js';
import { AgentError } from './agent-error.js';
import { readAgentFile, readSecret, SOCKET_PATH_MAX } from './agent-files.js';
import { decodeFrame, encodeFrame, type FromAgent, newChallenge, prove, proves, type ToAgent } from './control-protocol.js';

const OTHER_SECRET = 'the agent and this command do not share a secret: another cluster uses this directory';

/** @throws AgentError 'not-running' or 'not-authenticated' */
export function connectAgent(dataDir: string, network: Network = createNodeNetwork()): Promise<AgentConnection> {
  const file = readAgentFile(dataDir);
  if (file === undefined) {
    return Promise.reject(
      new AgentError('not-running', `no agent has run in ${dataDir}: start one with  reknit up --data ${dataDir}`),
    );
  }
  const secret = readSecret(file.secretFile);
  const challenge = newChallenge();
  const { address, release } = shortened(file.address);
  return new Promise<AgentConnection>((resolve, reject) => {
    const send = (message: ToAgent): void => session.send([encodeFrame(message)]);
    const client = new AgentClient({ send, close: () => session.close() });
    const onChallenge = (message: FromAgent): void => {
      if (typeof message.challenge !== 'string') return session.close();
      onMessage = onProof;
      send({ challenge, proof: prove(secret, 'client', message.challenge) });
    };
    const onProof = ({ proof, protocol }: FromAgent): void => {
      if (!proves(secret, 'agent', challenge, proof)) {
        reject(new AgentError('not-authenticated', OTHER_SECRET));
        return session.close();
      }
      client.protocol = protocol;
      session.frameBytesMax = MAX_FRAME_BYTES;
      onMessage = (message) => client.onMessage(message);
      resolve(connectionOf(client, `pid ${file.process.pid}`));
    };
    let onMessage = onChallenge;
    const session = network.connect(address, {
      onFrame: (frame) => onMessage(decodeFrame(frame) ?? {}),
      onClose: (reason) => {
        if (onMessage === onChallenge)
          reject(new AgentError('not-running', `the agent does not answer (${reason}): it has exited`));
        if (onMessage === onProof) reject(new AgentError('lost', 'the agent ended the connection'));
        client.onClose();
      },
    });
  }).finally(release);
}

/** A directory may have been moved to a path that is too long for a socket. A descriptor of the directory gives it a short one. */
function shortened(address: string): { readonly address: string; release(): void } {
  const path = address.replace(/^unix:/, '');
  const directory = Buffer.byteLength(path) > SOCKET_PATH_MAX ? attempt(() => openSync(dirname(path), 'r')) : undefined;
  if (directory === undefined) return { address, release: () => undefined };
  return { address: `unix:/proc/self/fd/${directory}/${basename(path)}`, release: () => closeSync(directory) };
}
