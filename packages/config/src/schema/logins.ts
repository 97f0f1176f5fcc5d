// The probes that log in to a database: `postgres`, `mysql`, `mariadb` and `redis`.
import type { Login, ProbeSpec, TlsSpec } from '@reknit/diagnosis';
import * as v from 'valibot';
import { storedValue } from './pages.js';
import { name } from './probes.js';
import { duration, flag, oneOf, PORT, template, text, whole } from './scalars.js';
import { convert, either, field, type Group, group, type Schema } from './schema.js';
import { probeTls } from './tls.js';
import { isAddress } from './units.js';

const address = template(
  `host:port, such as 127.0.0.1:${PORT}, or the absolute path of a socket`,
  (sample) => sample.startsWith('/') || isAddress(sample),
);

/** A URL may hold a password, so the error does not quote it. */
const place: Schema<string> = {
  ...address,
  read: (given, scope) =>
    /:\/\/|@/.test(given.source ?? '')
      ? given.fail(`is a URL: expected ${address.expected}, with  user:  and  password:  beside it`)
      : address.read(given, scope),
};

/** The declaration is stored, shown and sent to other hosts. */
const password: Schema<NonNullable<Login['password']>> = {
  ...storedValue,
  read: (given, scope) =>
    given.isPresent && !given.isMap
      ? given.fail(`must not be written into this file: expected ${storedValue.expected}`)
      : storedValue.read(given, scope),
};

const tls = either<TlsSpec>({
  other: { ...convert(flag, (isOn) => (isOn ? {} : undefined)), shape: v.boolean() },
  map: probeTls,
});

function loginProbe(server: Login['server'], title: string, defaultUser: string): Group<ProbeSpec> {
  const fields = {
    address: field(place, `The \`host:port\` or the socket of a ${title} server, to which the probe logs in.`, {
      as: 'address',
      required: true,
    }),
    user: field(text('the name of a user'), 'The user. It needs to read the state of the server, and nothing else.', {
      default: defaultUser,
    }),
    password: field(password, 'Where the password is kept.'),
    database: field(text('the name of a database'), 'The database of the login. For PostgreSQL the default is `postgres`.'),
    tls: field(tls, 'With `true` or a map, the connection uses TLS.'),
    role: field(
      oneOf(['primary', 'replica', 'read-only']),
      'What the server should be. By default one that is set up as a replica must replicate, and any other must take writes.',
    ),
    replicas: field(whole(0, 1000), 'How many replicas must be connected to it.'),
    maxLag: field(duration({ minMs: 1000 }), 'How far a replica may be behind, beyond a delay that it is set up with.', {
      as: 'maxLagMs',
      default: '5m',
    }),
    name,
  };
  const { address: first, database, maxLag, ...common } = fields;
  // A replica of Redis applies what it receives at once.
  const entries = { [server]: first, ...common, ...(server !== 'redis' && { database, maxLag }) } as unknown as typeof fields;
  return convert(
    group(entries, (values, given) => {
      if (values.tls !== undefined && values.address?.startsWith('/'))
        given.failAt('tls', 'does not apply to a socket: remove it');
      // psql takes the folder. It would refuse every connection, and a sound server would count as down.
      if (server === 'postgres' && values.address?.startsWith('/') && !values.address.includes('/.s.PGSQL.'))
        given.failAt(
          server,
          `is no socket of PostgreSQL: name the file in that folder, such as ${values.address.replace(/\/$/, '')}/.s.PGSQL.5432`,
        );
    }),
    ({ name: label, ...values }): ProbeSpec => {
      const probe = { name: label ?? `${server} ${values.address}`, login: { server, ...values } };
      return values.address.startsWith('/')
        ? { kind: 'command', ...probe, command: 'true', args: [], env: {} }
        : { kind: 'tcp', ...probe, address: values.address };
    },
  );
}

export const LOGINS: Readonly<Record<Login['server'], Group<ProbeSpec>>> = {
  postgres: loginProbe('postgres', 'PostgreSQL', 'reknit'),
  mysql: loginProbe('mysql', 'MySQL', 'reknit'),
  mariadb: loginProbe('mariadb', 'MariaDB', 'reknit'),
  redis: loginProbe('redis', 'Redis or Valkey', 'default'),
};
