// `agent/config.json`, the durable copy of what is declared. `reknit up` writes it while no agent runs, and the agent from then on.
// The declaration, the previous one and the rollout between them stand in one file, so that they change together or not at all.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';
import type { AgentConfig } from '../agent-config.js';
import { agentDirectory } from '../agent-files.js';

export const agentConfigPath = (dataDir: string): string => join(agentDirectory(dataDir), 'config.json');

/** Returns undefined if the file cannot be read. */
export const digestOfSource = (path: string): string | undefined =>
  attempt(() => createHash('sha256').update(readFileSync(path)).digest('hex'));

/** Writes the file atomically and durably. Only this user can read it: it holds the environment of the programs. */
export function writeConfigFile(path: string, config: AgentConfig): void {
  replaceNodeFile(path, `${JSON.stringify(config, null, 2)}\n`);
}

/** Keeps every other field as it stands in the file, also those that this version does not read. */
export function updateConfigFile(path: string, fields: Partial<AgentConfig>): void {
  const text = readFileSync(path, 'utf8');
  const stored = readJson(v.looseObject({}), () => text);
  if (stored === undefined) throw new Error(`${path} is damaged; restart  reknit up , which writes it anew`);
  writeConfigFile(path, { ...stored, ...fields } as AgentConfig);
}
