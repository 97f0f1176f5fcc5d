// The agent's control socket. Only clients that prove the cluster's secret are served. A subscriber that does not read is
// dropped, so that its events do not pile up in memory.

import { acceptedSecrets, type ClusterSecret } from '@reknit/base';
import { type Clock, MAX_FRAME_BYTES, type Network, type Session, type SessionHandlers } from '@reknit/runtime';
import { type CommandSession, type CommandTarget, openSession } from './commands/session.js';
import { decodeFrame, encodeFrame, type FromAgent, newChallenge, PROTOCOL, prove, proves } from './control-protocol.js';

/** This is enough for the people and scripts of one machine. */
const SESSIONS_MAX = 64;
const AUTHENTICATE_WITHIN_MS = 3000;
/** This holds hundreds of events. A subscriber that far behind has stopped reading. */
const BUFFERED_BYTES_MAX = 8 * 1024 * 1024;

export interface ControlServerOptions extends CommandTarget {
  readonly network: Network;
  readonly clock: Clock;
  readonly address: string;
  readonly secret: ClusterSecret;
}

export interface ControlServer {
  close(): void;
}

export function startControlServer(options: ControlServerOptions): Promise<ControlServer> {
  const open = new Set<Session>();
  const accept = (session: Session): SessionHandlers => serveClient(session, open, options);
  return new Promise((resolve, reject) => {
    const close = (): void => {
      listener.close();
      for (const session of open) session.close();
    };
    const listener = options.network.listen(options.address, accept, (error) => (error ? reject(error) : resolve({ close })));
  });
}

function serveClient(session: Session, open: Set<Session>, options: ControlServerOptions): SessionHandlers {
  const challenge = newChallenge();
  const deadline = options.clock.after(AUTHENTICATE_WITHIN_MS, () => session.close());
  const send = (message: FromAgent): void =>
    session.bufferedBytes > BUFFERED_BYTES_MAX ? session.close() : session.send([encodeFrame(message)]);
  /** It is undefined until the client has proved the secret. */
  let commands: CommandSession | undefined;

  function authenticate(message: ReturnType<typeof decodeFrame>): void {
    // During a rotation the agent answers with the secret that the client has used.
    const secret = acceptedSecrets(options.secret).find((known) => proves(known, 'client', challenge, message?.proof));
    if (typeof message?.challenge !== 'string' || secret === undefined) {
      send({ error: 'not authenticated: the cluster secret differs' });
      return session.close();
    }
    deadline.cancel();
    session.frameBytesMax = MAX_FRAME_BYTES;
    commands = openSession(options, 'socket', send);
    send({ proof: prove(secret, 'agent', message.challenge), protocol: PROTOCOL });
  }

  send({ challenge });
  if (open.size >= SESSIONS_MAX) session.close();
  else open.add(session);
  return {
    onFrame(frame) {
      if (!open.has(session)) return;
      const message = decodeFrame(frame);
      if (commands === undefined) authenticate(message);
      else if (typeof message?.id === 'number') void commands.answer(message.id, message.command);
      else session.close();
    },
    onClose() {
      open.delete(session);
      deadline.cancel();
      commands?.end();
    },
  };
}
