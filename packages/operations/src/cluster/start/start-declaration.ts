// Chooses what `reknit up -f FILE` declares. A revision of the fleet reaches a host without its file, so it must outlive a reboot.
import { resolve } from 'node:path';
import { digestOfSource } from '@reknit/host/agent';
import type { ReknitFile } from '@reknit/host/components';
import { withRecordedNames } from '../databases/instance-names.js';
import { isLedByMachine, readGrowthRecord } from '../deployment/growth-record.js';
import { type AgentSettings, readAgentConfig } from '../layout/agent-config.js';
import { componentsOn } from '../layout/fleet-host.js';
import type { UpPlan } from './plan-up.js';
import { type StartComponents, withoutWithdrawn } from './withdrawn-components.js';

type StartDeclaration = Pick<AgentSettings, 'pages' | 'backup' | 'watch' | 'source' | 'instanceNames'> & StartComponents;

/** Returns what the host ran last if the file has not changed since before the fleet's revision, and otherwise what the file says. */
export function startDeclaration(file: string, read: ReknitFile, plan: UpPlan): StartDeclaration {
  const path = resolve(file);
  const last = readAgentConfig(plan.dataDir);
  const stage = readGrowthRecord(plan.dataDir)?.stage;
  // A machine that grows gets the file with its components last.
  const outlived = isLedByMachine(stage) || stage === 'copying' ? digestOfSource(path) : last?.source?.outlived;
  const isKept = last !== undefined && outlived !== undefined && outlived === digestOfSource(path);
  const { components = [], pages, backup, watch } = isKept ? last : { ...read, ...plan };
  return {
    components,
    backup,
    watch,
    ...(pages && { pages }),
    ...(plan.host && { source: { path, ...(isKept && { outlived }) } }),
  };
}

/** Returns what the host ran last, whatever its file says. */
export function deployedDeclaration(dataDir: string): StartDeclaration | undefined {
  const last = readAgentConfig(dataDir);
  if (last === undefined) return undefined;
  const { components = [], pages, backup, watch, source, withdrawn } = last;
  return { components, backup, watch, withdrawn, ...(pages && { pages }), ...(source && { source }) };
}

/** As `startDeclaration`, with the names that the fleet has recorded for its instances, and without what was withdrawn. @throws OperationError */
export async function namedStartDeclaration(file: string, read: ReknitFile, plan: UpPlan): Promise<StartDeclaration> {
  const { dataDir, host } = plan;
  const declaration = startDeclaration(file, read, plan);
  const last = readAgentConfig(dataDir);
  if (declaration.source?.outlived !== undefined) return { ...declaration, withdrawn: last?.withdrawn };
  if (host === undefined) return { ...declaration, ...withoutWithdrawn(declaration.components, last) };
  const named = await withRecordedNames(read, { dataDir, host: host.seat.host, asks: 'if-unknown' });
  return { ...declaration, ...withoutWithdrawn(componentsOn(host, named), last), instanceNames: named.instanceNames };
}
