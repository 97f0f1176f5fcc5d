// The client's side of a MySQL or MariaDB handshake, as far as a probe needs it. These servers block a host after `max_connect_errors`
// connections that end before a login. A login that they deny does not count, so the probe attempts one without a password.
import type { Socket } from 'node:net';

/** The server logs this name with each denial, and the diagnosis passes over those lines. */
const USER = 'reknit-probe';
const HEADER_BYTES = 4;
const [OK, PROTOCOL_10, SWITCH_METHOD, ERROR] = [0x00, 0x0a, 0xfe, 0xff];
const COM_QUIT = 0x01;
const ER_HOST_IS_BLOCKED = 1129;
/** LONG_PASSWORD, PROTOCOL_41, SECURE_CONNECTION and PLUGIN_AUTH. */
const CAPABILITIES = 0x1 | 0x200 | 0x8000 | 0x8_0000;
const UTF8 = 33;

/** A server that refuses the host sends an error in the place of its greeting. */
export type Greeting = 'welcome' | 'blocked' | 'refused';

const isWhole = (bytes: Buffer): boolean => bytes.length > HEADER_BYTES && bytes.length >= HEADER_BYTES + bytes.readUIntLE(0, 3);

/** Returns undefined unless the first bytes of a server are those of MySQL. A greeting is short enough to arrive in one piece. */
export function greetingIn(bytes: Buffer): Greeting | undefined {
  if (!isWhole(bytes) || bytes[3] !== 0 || bytes.readUIntLE(0, 3) < 3) return undefined;
  if (bytes[HEADER_BYTES] === PROTOCOL_10) return /^\d+\.\d/.test(bytes.toString('latin1', 5, 12)) ? 'welcome' : undefined;
  if (bytes[HEADER_BYTES] !== ERROR) return undefined;
  return bytes.readUInt16LE(5) === ER_HOST_IS_BLOCKED ? 'blocked' : 'refused';
}

function packet(sequence: number, body: Buffer): Buffer {
  return Buffer.concat([Buffer.from([body.length, 0, 0, sequence]), body]);
}

/** Answers a welcome, and closes the socket once the server has decided. */
export function attemptLogin(socket: Socket): void {
  const fixed = Buffer.alloc(32);
  fixed.writeUInt32LE(CAPABILITIES, 0);
  fixed.writeUInt32LE(0xff_ffff, 4);
  fixed[8] = UTF8;
  socket.write(packet(1, Buffer.concat([fixed, Buffer.from(`${USER}\0\0mysql_native_password\0`)])));
  socket.on('data', (answer: Buffer) => {
    const kind = answer[HEADER_BYTES];
    // An anonymous account may admit it.
    if (kind === OK) socket.end(packet(0, Buffer.from([COM_QUIT])));
    else if (kind === SWITCH_METHOD) socket.write(packet(answer[3]! + 1, emptyPasswordFor(answer)));
    else socket.end();
  });
}

/** The methods of SHA-2 take a single zero for an empty password, and the older one takes nothing. */
const emptyPasswordFor = (request: Buffer): Buffer => Buffer.alloc(/^\w*sha2/.test(request.toString('latin1', 5)) ? 1 : 0);
