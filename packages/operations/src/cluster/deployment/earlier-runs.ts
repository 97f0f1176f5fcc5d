// Reads what earlier agents of a data directory left behind: instances that still run, and which subjects have ever been ready.
import { statSync, writeFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join, resolve } from 'node:path';
import { subjectsOf } from '@reknit/config';
import { agentConfigPath, componentsDirectory, readLastKnown } from '@reknit/host/agent';
import { findRunningInstances, type RunningInstance } from '@reknit/programs';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { textOf } from '../../common/files.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { movedFrom } from './moved-directory.js';

/** No agent may be running in the directory. */
export const leftInstances = (dataDir: string, runtime: Runtime): readonly RunningInstance[] =>
  findRunningInstances(runtime, componentsDirectory(movedFrom(dataDir) ?? dataDir), journalledInstances(dataDir));

/**
 * Nodes and observed processes are left out. In a copy of the directory, or after a reboot, the journal's pids belong to other
 * processes.
 */
export function journalledInstances(dataDir: string): ReadonlyMap<string, ProcessIdentity> {
  const found = new Map<string, ProcessIdentity>();
  const config = readAgentConfig(dataDir);
  const bootedAt = Date.now() - uptime() * 1000;
  if (config?.dataDir !== (movedFrom(dataDir) ?? resolve(dataDir)) || statSync(agentConfigPath(dataDir)).mtimeMs < bootedAt)
    return found;
  const started = new Set(config.components?.filter(({ observe }) => observe === undefined).flatMap(subjectsOf));
  for (const { subject, process } of readLastKnown(dataDir)?.subjects ?? [])
    if (process !== undefined && started.has(subject)) found.set(subject, process);
  return found;
}

/** The subjects that have been ready here. The journal forgets that at their next start, so each call adds to a file. */
export function recordEverReady(dataDir: string): ReadonlySet<string> {
  const path = join(dataDir, 'agent', 'ever-ready');
  const { subjects = [], incidents = [] } = readLastKnown(dataDir) ?? {};
  const ready = [
    ...subjects.filter(({ wasReady }) => wasReady),
    ...incidents.filter(({ patient }) => patient.boot !== undefined),
  ];
  const recorded = textOf(path).split('\n').filter(Boolean);
  const all = new Set([...recorded, ...ready.map(({ subject }) => subject)]);
  try {
    if (all.size > recorded.length) writeFileSync(path, `${[...all].join('\n')}\n`, { mode: 0o600 });
  } catch {
    // A full disk must not prevent a start.
  }
  return all;
}
