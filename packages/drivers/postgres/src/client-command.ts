// Makes psql, pg_dump and the other clients of libpq connect to one instance as the superuser.
//
// They log in as `postgres` over TCP, which every client can do. If the server refuses that, they take the agent's way through the socket.
import { delimiter, resolve } from 'node:path';
import { attempt, type Millis } from '@reknit/base';
import type { ClientCommand, ClientTarget } from '@reknit/databases';
import { readAccessState } from './access-state.js';
import { isOn, readSettings } from './config-file.js';
import { configFile, socketDirectory } from './configuration.js';
import { majorOf, runningPostmaster } from './data-directory.js';
import { declaredDatabases } from './database-fields.js';
import type { PostgresSettings } from './fields.js';
import { Layout } from './layout.js';
import { AGENT_USER, passwordVariable, SUPERUSER } from './names.js';
import { codeOf, NOT_ADMITTED, Session, WRONG_PASSWORD } from './session.js';
import { findBinaries } from './tools.js';

/** The operator's shell may have these for another server. */
const OF_A_CONNECTION = /^PG(HOSTADDR|SERVICE|TARGETSESSIONATTRS|SSL.*|REQUIRE.*|CHANNELBINDING)$/;

const LOGIN_MS: Millis = 3000;

/** Returns the variables for the socket, or none if the usual login works or nothing else would. */
export async function findLogin({ self, settings, launch }: ClientTarget<PostgresSettings>): Promise<NodeJS.ProcessEnv> {
  const { env } = launch();
  // The component's own variables override these.
  if (['PGUSER', 'PGHOST', 'PGHOSTADDR', 'PGPORT', 'PGSERVICE'].some((name) => env[name] !== undefined)) return {};
  const layout = new Layout(settings.data, launch());
  const postmaster = runningPostmaster(layout);
  if (postmaster === undefined || readAccessState(layout).actsAsSuperuser !== true) return {};
  const password = env.PGPASSWORD ?? env[passwordVariable(SUPERUSER)] ?? '';
  const isEncrypted = isOn(readSettings(layout, configFile(layout)).get('ssl'));
  const login = { host: self.address, port: self.port, user: SUPERUSER, password, isEncrypted, as: 'client' } as const;
  const refusal = await Session.open(login, { signal: AbortSignal.timeout(LOGIN_MS), withinMs: LOGIN_MS }).then(
    (session) => session.close(),
    codeOf,
  );
  if (refusal !== WRONG_PASSWORD && refusal !== NOT_ADMITTED) return {};
  return { PGHOST: socketDirectory(layout, postmaster.pid), PGUSER: AGENT_USER };
}

export function connectClient(
  { words, inherited }: ClientCommand,
  { self, settings, launch }: ClientTarget<PostgresSettings>,
): ClientCommand {
  const { cwd, env, ids } = launch();
  const [first, second] = declaredDatabases(settings);
  // An older pg_dump refuses a newer server, and some systems have no client in the PATH.
  const major = attempt(() => majorOf(resolve(cwd, settings.data))) || undefined;
  const binaries = attempt(() => findBinaries(settings.bin && resolve(cwd, settings.bin), major, ids));
  return {
    words,
    inherited: {
      ...Object.fromEntries(Object.entries(inherited).filter(([name]) => !OF_A_CONNECTION.test(name))),
      PATH: [binaries, inherited.PATH].filter((each) => each !== undefined).join(delimiter),
      PGHOST: self.address,
      PGPORT: `${self.port}`,
      PGUSER: SUPERUSER,
      PGPASSWORD: env[passwordVariable(SUPERUSER)],
      PGDATABASE: first !== undefined && second === undefined ? first.name : 'postgres',
    },
  };
}
