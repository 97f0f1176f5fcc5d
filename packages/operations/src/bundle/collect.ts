// Collects what helps to diagnose a cluster remotely: from the store, the agent, their files, each member and the machine. Each
// source is optional.

import { type Dirent, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { createRedactor, type Redactor } from '@reknit/base';
import { type AgentConnection, type AgentStatus, agentConfigPath, componentsDirectory } from '@reknit/host/agent';
import { findAgent } from '../cluster/agent/agent-launcher.js';
import { connectTo, httpTo } from '../cluster/deployment/connections.js';
import type { FoundCluster } from '../cluster/deployment/find-cluster.js';
import { nodeDirectory, readLayout } from '../cluster/layout/layout.js';
import { readIncidents } from '../cluster/status/incident-source.js';
import { readMembers } from '../cluster/store/members.js';
import { orElse } from '../common/files.js';
import { reasonOf } from '../common/operation-error.js';
import { Collection } from './collection.js';
import { machineFacts, processFacts, versions } from './machine.js';
import { withoutSecrets } from './redact.js';
import { secretsOf } from './secrets.js';

/** An incident takes about 8 kB. */
const INCIDENTS_MAX = 200;
/** Further logs are named in the list of missing pieces. */
const LOGS_MAX = 64;
const LOG_NAME = /\.log(\.\d+)?$/;
const HTTP_TIMEOUT_MS = 3000;
const BODY_MAX = 1024 * 1024;

export interface Collected {
  readonly collection: Collection;
  readonly redact: Redactor;
}

export async function collectBundle(
  cluster: FoundCluster,
  release: string,
  onProgress: (path: string) => void,
): Promise<Collected> {
  const { dataDir } = cluster;
  const redact = createRedactor(dataDir === undefined ? [] : await secretsOf(dataDir));
  const collection = new Collection(redact, onProgress);
  await collection.addJson('versions.json', () => versions(release));
  await collection.addJson('machine.json', () => machineFacts(dataDir));
  if (dataDir !== undefined) await collectConfiguration(collection, dataDir);
  const agent = await agentOf(collection, dataDir);
  await collectAgent(collection, agent, cluster);
  await collection.addJson('incidents.json', async () => {
    return { format: 1, ...(await readIncidents(cluster, { last: INCIDENTS_MAX })) };
  });
  if (dataDir !== undefined) collectFiles(collection, dataDir);
  await collectMembers(collection, cluster);
  agent?.close();
  return { collection, redact };
}

const parsed = (path: string): unknown => orElse(() => JSON.parse(readFileSync(path, 'utf8')), undefined);

async function collectConfiguration(collection: Collection, dataDir: string): Promise<void> {
  await collection.addJson('cluster.json', () => readLayout(dataDir));
  await collection.addJson('agent/config.json', () => withoutSecrets(JSON.parse(readFileSync(agentConfigPath(dataDir), 'utf8'))));
}

async function agentOf(collection: Collection, dataDir: string | undefined): Promise<AgentConnection | undefined> {
  if (dataDir === undefined) return undefined;
  try {
    const agent = await findAgent(dataDir);
    if (agent === undefined) collection.missing.push({ path: 'agent/status.json', why: 'no agent answers here' });
    return agent;
  } catch (error) {
    collection.missing.push({ path: 'agent/status.json', why: reasonOf(error) });
    return undefined;
  }
}

async function collectAgent(collection: Collection, agent: AgentConnection | undefined, cluster: FoundCluster): Promise<void> {
  const { dataDir } = cluster;
  if (dataDir !== undefined) collectJournal(collection, dataDir);
  if (agent === undefined) return;
  const known: { status?: AgentStatus } = {};
  await collection.addJson('agent/status.json', async () => {
    known.status = await agent.status();
    return known.status;
  });
  await collection.addJson('agent/why.json', () => agent.why());
  const { status } = known;
  if (status?.metricsUrl !== undefined) await collection.add('agent/metrics.txt', () => bodyOf(cluster, status.metricsUrl!));
  if (status !== undefined) await collection.addJson('agent/process.json', () => processFacts(status.process.pid));
  for (const { subject, process } of status?.subjects ?? [])
    if (process !== undefined) await collection.addJson(`components/${subject}/process.json`, () => processFacts(process.pid));
}

function collectJournal(collection: Collection, dataDir: string): void {
  const journal = join(dataDir, 'agent', 'journal');
  for (const name of entriesIn(journal).map((entry) => entry.name))
    collection.addTail(`agent/journal/${name}`, join(journal, name));
}

function collectFiles(collection: Collection, dataDir: string): void {
  const nodes = orElse(() => readLayout(dataDir), undefined)?.nodes.map(({ name }) => name) ?? [];
  for (const name of nodes) {
    const exit = join(nodeDirectory(dataDir, name), 'exit.json');
    if (existsSync(exit)) collection.addTail(`components/${name}/exit.json`, exit);
  }
  const logs = logsIn(dataDir);
  for (const log of logs.slice(0, LOGS_MAX)) collection.addTail(`logs/${log}`, join(dataDir, log));
  for (const { name, file } of logsElsewhere(dataDir)) collection.addTail(`logs/elsewhere/${name}.log`, file);
  for (const log of logs.slice(LOGS_MAX))
    collection.missing.push({ path: `logs/${log}`, why: `only ${LOGS_MAX} of ${logs.length} logs are taken` });
}

/**
 * Lists the logs that components write outside the directory. A templated path is one file per instance, and only the agent knows
 * those names.
 */
function logsElsewhere(dataDir: string): readonly { readonly name: string; readonly file: string }[] {
  const { components } = (parsed(agentConfigPath(dataDir)) ?? {}) as {
    readonly components?: readonly { readonly name?: string; readonly log?: { readonly file?: string } }[];
  };
  return (components ?? []).flatMap(({ name = 'component', log }) =>
    log?.file === undefined || log.file.includes('${') ? [] : [{ name, file: log.file }],
  );
}

/**
 * Lists the logs of nodes, agent and components, including rotated ones. It searches no other directory, because anything below the
 * data directory may be stored data: a write-ahead log is called `*.log` too.
 */
function logsIn(dataDir: string): readonly string[] {
  return [dataDir, join(dataDir, 'agent'), componentsDirectory(dataDir)].flatMap((directory) =>
    entriesIn(directory)
      .filter((entry) => entry.isFile() && LOG_NAME.test(entry.name))
      .map(({ name }) => relative(dataDir, join(directory, name))),
  );
}

const entriesIn = (directory: string): readonly Dirent[] => orElse(() => readdirSync(directory, { withFileTypes: true }), []);

async function collectMembers(collection: Collection, cluster: FoundCluster): Promise<void> {
  if (cluster.endpoints.length === 0) return;
  await using client = connectTo(cluster);
  const views = await readMembers(client, cluster, { withOthers: true });
  await collection.addJson('members.json', () => views);
  for (const { endpoint, name, role } of views) {
    const folder = `members/${name.replace(/[^\w.-]+/g, '_')}`;
    if (role === 'unreachable') continue;
    await collection.add(`${folder}/metrics.txt`, () => bodyOf(cluster, `${endpoint}/metrics`));
    await collection.add(`${folder}/replicas.json`, () => bodyOf(cluster, `${endpoint}/reknit/replicas`));
    await collection.add(`${folder}/version.json`, () => bodyOf(cluster, `${endpoint}/version`));
  }
}

/** The metrics of many keyspaces are longer than the engine's probes read, so they are fetched here. */
async function bodyOf(cluster: FoundCluster, url: string): Promise<string> {
  const answer = await httpTo(cluster).ask({ url, timeoutMs: HTTP_TIMEOUT_MS, bodyBytesMax: BODY_MAX });
  if (answer.kind !== 'answered') throw new Error('cause' in answer ? answer.cause : `the connection is ${answer.kind}`);
  if (answer.status !== 200) throw new Error(`HTTP ${answer.status}`);
  return answer.body;
}
