// `proxy:`, one port that leads to the ready instances of a program.
import { IP_ADDRESS } from './fleet.js';
import { duration, port, textOf } from './scalars.js';
import { field, map, type Output, refine, shorthand } from './schema.js';

/** A client has given up long before this, and each connection that waits holds a file descriptor. */
const HOLD_MS_MAX = 300_000;

export const proxy = shorthand(
  'port',
  port,
  map('a port, or a map such as { port: 8000, listen: 0.0.0.0 }', {
    port: field(port, 'The port on which clients connect.', { required: 'the port on which clients connect' }),
    listen: field(
      textOf('an IP address without a port, such as 0.0.0.0 or "::"', IP_ADDRESS),
      "The IP address that it binds, such as `0.0.0.0`. The default is 127.0.0.1, and in a fleet also the host's address.",
    ),
    hold: field(
      refine(duration({ minMs: 1000 }), (ms, given) => (ms > HOLD_MS_MAX ? given.wrong('5m at the most') : ms)),
      'How long a new connection waits while no instance is ready, from 1s to 5m. The default is 10s.',
      { as: 'holdMs' },
    ),
  }),
);

export type ProgramProxy = Output<typeof proxy>;
