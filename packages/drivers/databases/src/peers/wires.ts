// The little that a tunnel knows of the protocols of PostgreSQL and Redis: the first message of a client, and the form of an error.

/** The user as which a PostgreSQL replica logs in to its primary. */
export const REPLICATION_USER = 'reknit_replication';

/** It begins each error that says that the way between two tunnels is closed. */
export const NO_TUNNEL = 'no tunnel to';

export interface Wire {
  /** A first message that a server answers without a password, and without a line in its log. */
  readonly hello: Buffer;
  /** Returns the server's text unless its answer to `hello` shows that a replica could log in. */
  objectionIn(answer: Buffer): string | undefined;
  /** Returns an error as the server would send it, so that the reason reaches the log of a replica and the output of a tool. */
  error(text: string): Buffer;
  /** Judges the first bytes of a client. It returns undefined while they are incomplete. */
  admits(first: Buffer): boolean | undefined;
}

const PROTOCOL_MAJOR = 3;
/** PostgreSQL has the same limit. */
const STARTUP_BYTES_MAX = 10_000;

function withLength(body: Buffer): Buffer {
  const message = Buffer.concat([Buffer.alloc(4), body]);
  message.writeUInt32BE(message.length);
  return message;
}

const postgres: Wire = {
  hello: withLength(
    Buffer.concat([
      Buffer.from([0, PROTOCOL_MAJOR, 0, 0]),
      Buffer.from(`user\0${REPLICATION_USER}\0database\0postgres\0replication\0database\0\0`),
    ]),
  ),
  objectionIn(answer) {
    if (answer.toString('latin1', 0, 1) === 'R') return undefined;
    const fields = answer.toString('utf8', 5).split('\0');
    return fields.find((field) => field.startsWith('M'))?.slice(1) ?? 'its answer is not that of PostgreSQL';
  },
  error: (text) => Buffer.concat([Buffer.from('E'), withLength(Buffer.from(`SFATAL\0VFATAL\0C08006\0M${text}\0\0`))]),
  // The server sees its own host as the client, which pg_hba.conf may trust. The role for replication always needs its password.
  admits(first) {
    if (first.length < 8) return undefined;
    const length = first.readUInt32BE(0);
    if (length > STARTUP_BYTES_MAX || first.readUInt16BE(4) !== PROTOCOL_MAJOR) return false;
    if (first.length < length) return undefined;
    const words = first.toString('latin1', 8, length).split('\0');
    const end = words.findIndex((word, at) => at % 2 === 0 && word === '');
    const users = words.slice(0, end).filter((_, at) => at % 2 === 1 && words[at - 1] === 'user');
    return users.length === 1 && users[0] === REPLICATION_USER;
  },
};

const redis: Wire = {
  hello: Buffer.from('PING\r\n'),
  objectionIn(answer) {
    const [line = ''] = answer.toString().split('\r\n');
    return /^(\+PONG|-NOAUTH)/.test(line) ? undefined : line.replace(/^-(ERR )?/, '');
  },
  error: (text) => Buffer.from(`-ERR ${text.replace(/\s/g, ' ')}\r\n`),
  // Beyond the loopback it always has a password.
  admits: () => true,
};

/** They are named after the drivers. */
export const WIRES: Readonly<Record<string, Wire>> = { postgres, redis };
