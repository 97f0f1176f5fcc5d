// Connects to the control socket of a running agent. It finds the agent by its data directory, and both sides prove the secret.
import { MAX_FRAME_BYTES, type Network } from '@reknit/runtime';
import { createNodeNetwork } from '@reknit/runtime/node';
import { AgentClient, type AgentConnection, connectionOf } from './agent-connection.js';
import { AgentError } from './agent-error.js';
import { readAgentFile, readSecret } from './agent-files.js';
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
  return new Promise((resolve, reject) => {
    const send = (message: ToAgent): void => session.send([encodeFrame(message)]);
    const client = new AgentClient({ send, close: () => session.close() });
    const onChallenge = (message: FromAgent): void => {
      if (typeof message.challenge !== 'string') return session.close();
      onMessage = onProof;
      send({ challenge, proof: prove(secret, 'client', message.challenge) });
    };
    const onProof = ({ proof }: FromAgent): void => {
      if (!proves(secret, 'agent', challenge, proof)) {
        reject(new AgentError('not-authenticated', OTHER_SECRET));
        return session.close();
      }
      session.frameBytesMax = MAX_FRAME_BYTES;
      onMessage = (message) => client.onMessage(message);
      resolve(connectionOf(client, `pid ${file.process.pid}`));
    };
    let onMessage = onChallenge;
    const session = network.connect(file.address, {
      onFrame: (frame) => onMessage(decodeFrame(frame) ?? {}),
      onClose: (reason) => {
        if (onMessage === onChallenge)
          reject(new AgentError('not-running', `the agent does not answer (${reason}): it has exited`));
        if (onMessage === onProof) reject(new AgentError('lost', 'the agent ended the connection'));
        client.onClose();
      },
    });
  });
}
