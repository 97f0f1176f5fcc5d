// Which of the agent's variables its programs get. Up to 0.7.0 a program with another `user` got them all, and may rely on one. So the
// programs that were deployed then are recorded once, and lose only Reknit's own secrets until their declaration changes.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { type Inherit, inheritingFrom, loginPasswordsOf, programDigestOf } from '@reknit/launch';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import type { AgentConfig } from './agent-config.js';
import { agentDirectory, componentsDirectory } from './agent-files.js';
import { pageVariables } from './channels/values.js';
import { agentConfigPath } from './desired/config-file.js';
import { componentsOfRevision, readHistory } from './desired/history.js';

type Declared = Pick<AgentConfig, 'components' | 'pages' | 'backup'>;

const S3_CREDENTIALS = ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];
const OF_THE_STORE = ['ETCD_INITIAL_CLUSTER_TOKEN', 'REKNIT_TOKEN'];

const pathOf = (dataDir: string): string => join(agentDirectory(dataDir), 'inheriting-programs.json');
const readDigests = (dataDir: string): readonly string[] | undefined =>
  readJson(v.array(v.string()), () => readFileSync(pathOf(dataDir), 'utf8'));

/** Call it before the declaration changes. Without room for the file, the next call tries again. */
export function recordInheritingPrograms(dataDir: string, deployed: Declared | undefined): void {
  if (!existsSync(pathOf(dataDir)))
    attempt(() => replaceNodeFile(pathOf(dataDir), JSON.stringify(deployedDigests(dataDir, deployed))));
}

function deployedDigests(dataDir: string, deployed: Declared | undefined): readonly string[] {
  if (!existsSync(componentsDirectory(dataDir))) return [];
  const programs = [...(deployed?.components ?? []), ...readHistory(agentConfigPath(dataDir)).flatMap(componentsOfRevision)];
  return [...new Set(programs.flatMap((each) => programDigestOf(each) ?? []))];
}

export function inheritanceIn(dataDir: string, environment: NodeJS.ProcessEnv, deployed: Declared): Inherit {
  const digests = new Set(readDigests(dataDir) ?? deployedDigests(dataDir, deployed));
  // An `apply` may have given a channel or a backup another variable since.
  const present = (): Declared => readJson(v.looseObject({}), () => readFileSync(agentConfigPath(dataDir), 'utf8')) ?? {};
  return inheritingFrom(environment, (digest) => (digests.has(digest) ? [deployed, present()].flatMap(ownSecretsOf) : undefined));
}

function ownSecretsOf({ components = [], pages = [], backup }: Declared): readonly string[] {
  const backups = [backup, ...components.map((each) => each.backup)];
  const readsCredentials = backups.some((each) => each?.to.startsWith('s3:') && each.envFile === undefined);
  const ofLogins = loginPasswordsOf(components).flatMap((source) => ('env' in source ? source.env : []));
  return [...OF_THE_STORE, ...pageVariables(pages), ...ofLogins, ...(readsCredentials ? S3_CREDENTIALS : [])];
}
