// Makes redis-cli and valkey-cli connect to one instance. They read a password from the environment, but no address.
import { basename, delimiter, resolve } from 'node:path';
import type { ClientCommand, ClientTarget } from '@reknit/databases';
import { DataDirectory } from './data-directory.js';
import { PASSWORD_VARIABLE, passwordIn, type RedisSettings } from './settings.js';

const CLIENT = /^(redis|valkey)-cli$/;

export function connectClient(
  { words: [program = '', ...args], inherited }: ClientCommand,
  { self, settings: { bin }, launch }: ClientTarget<RedisSettings>,
): ClientCommand {
  const { cwd, env } = launch();
  const password = env[PASSWORD_VARIABLE] || undefined;
  // The operator's own flags come later, and so they win.
  const address = CLIENT.test(basename(program)) ? ['-h', self.address, '-p', `${self.port}`] : [];
  return {
    words: [program, ...address, ...args],
    inherited: {
      ...inherited,
      PATH: [bin && resolve(cwd, bin), inherited.PATH].filter((each) => each !== undefined).join(delimiter),
      REDISCLI_AUTH: password,
      VALKEYCLI_AUTH: password,
    },
  };
}

/** The server's file has the password in force, which the env file may no longer have. */
export async function findLogin({ settings, launch }: ClientTarget<RedisSettings>): Promise<NodeJS.ProcessEnv> {
  const password = passwordIn((await new DataDirectory(resolve(launch().cwd, settings.data)).configuration()) ?? '');
  return password === undefined ? {} : { REDISCLI_AUTH: password || undefined, VALKEYCLI_AUTH: password || undefined };
}
