// Collects the secrets in a deployment's own files, which neither a bundle nor the dashboard may show.
import { readFileSync } from 'node:fs';
import { isPathOrAddress, type KnownSecret, namesSecret, secretsInCommand } from '@reknit/base';
import { storedIn } from '@reknit/config';
import {
  agentConfigPath,
  type BackupSettings,
  backupCredentials,
  componentsDirectory,
  pageSecrets,
  readAgentFile,
  readHistory,
} from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { loginPasswordsOf } from '@reknit/launch';
import { readPassword } from '@reknit/members';
import { keptSecretsIn } from '@reknit/programs';
import { ownedSecretsOf } from '@reknit/services';
import { configuredComponents, configuredSecret, readAgentConfig } from '../cluster/layout/agent-config.js';
import { readLayout, secretPath } from '../cluster/layout/layout.js';
import { orElse } from '../common/files.js';
import { envFileVariables, secretValues, spellingsOf, withoutOpenAddresses } from './redact.js';

export async function secretsOf(dataDir: string): Promise<readonly KnownSecret[]> {
  const config = readAgentConfig(dataDir);
  const secret = bytesOf(configuredSecret(dataDir) ?? secretPath(dataDir));
  // The token of a fleet is its name.
  const token = config?.gossip === undefined ? orElse(() => readLayout(dataDir), undefined)?.token : undefined;
  const environments = [process.env, environmentOfAgent(dataDir)];
  const pages = config?.pages ?? [];
  const passwordFile = config?.store?.passwordFile;
  const components = configuredComponents(dataDir);
  const earlier = readHistory(agentConfigPath(dataDir)).flatMap((revision) => revision.components);
  const variables = [
    ...components.flatMap(declaredVariables),
    ...envFileVariables(components),
    ...(await ownedSecretsOf(components)),
    // The logs still have the values that were replaced.
    ...earlier.flatMap((each) => orElse(() => declaredVariables(each), [])).filter(([, value]) => !isPathOrAddress(value)),
    ...keptSecretsIn(componentsDirectory(dataDir)),
  ];
  return [
    ...(secret === undefined ? [] : spellingsOf(secret)),
    ...withoutOpenAddresses([...secretValues(config), ...variables.map(([, value]) => value)], components),
    // Only its name tells that a short value is secret.
    ...variables.filter(([name]) => namesSecret(name)),
    ...(passwordFile === undefined ? [] : orElse(() => [readPassword(passwordFile)], [])),
    ...[config, ...(config?.components ?? [])].flatMap((each) => backupSecrets(each?.backup, environments)),
    ...(await Promise.all(environments.map((each) => pageSecrets(pages, each)))).flat(),
    ...(
      await Promise.all(
        loginPasswordsOf(components).flatMap((source) => environments.map((each) => storedIn(source, each).catch(() => []))),
      )
    ).flat(),
    ...(token === undefined ? [] : [token]),
  ];
}

function declaredVariables({ env = {}, command = [] }: ProcessComponent): readonly (readonly [name: string, value: string])[] {
  return [...Object.entries(env), ...secretsInCommand(command)];
}

/** The supervised programs inherit it and may log it, and this command may have been started without it. */
function environmentOfAgent(dataDir: string): NodeJS.ProcessEnv {
  const bytes = bytesOf(`/proc/${readAgentFile(dataDir)?.process.pid}/environ`);
  const entries = Buffer.from(bytes ?? [])
    .toString()
    .split('\0');
  return Object.fromEntries(entries.map((entry) => entry.split(/=(.*)/s)));
}

function backupSecrets(backup: BackupSettings | undefined, environments: readonly NodeJS.ProcessEnv[]): readonly string[] {
  if (backup === undefined) return [];
  const keys = [backup.keyFile ?? [], backup.oldKeyFiles ?? []].flat().flatMap((file) => bytesOf(file) ?? []);
  return [...environments.flatMap((each) => backupCredentials(backup, each)), ...keys.flatMap((key) => spellingsOf(key))];
}

const bytesOf = (path: string): Uint8Array | undefined => orElse(() => readFileSync(path), undefined);
