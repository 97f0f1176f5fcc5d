// The services that run beside the nodes of a drill, so that faults can be injected into declared components too: a database, and
// two front ends that depend on it and read a file when they start.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ProcessComponent } from '@reknit/kinds';
import { readSettingsFile } from '@reknit/operations/cluster';
import { freePortBlock } from '../kit/index.js';

const PROGRAM = fileURLToPath(new URL('sample-service-program.js', import.meta.url));
const PORT_STEP = 10;

const directoryOf = (dataDir: string): string => join(dataDir, 'sample-services');
export const frontConfigPath = (dataDir: string): string => join(directoryOf(dataDir), 'config.json');

export const VALID_CONFIG = '{"serves": true}\n';
export const BROKEN_CONFIG = '{"serves": tr\n';

/** @param dataDir the drill's directory */
export async function declareSampleServices(dataDir: string): Promise<readonly ProcessComponent[]> {
  const base = await freePortBlock(2 * PORT_STEP);
  mkdirSync(directoryOf(dataDir), { recursive: true });
  writeFileSync(frontConfigPath(dataDir), VALID_CONFIG);
  const file = join(directoryOf(dataDir), 'reknit.yaml');
  writeFileSync(file, fileOf(dataDir, { database: base, fronts: base + PORT_STEP }));
  return (await readSettingsFile(file)).components;
}

const fileOf = (dataDir: string, ports: { readonly database: number; readonly fronts: number }): string => `components:
  db:
    driver: process
    command: [${JSON.stringify(process.execPath)}, ${JSON.stringify(PROGRAM)}]
    ports: ${ports.database}
    detect:
      - { http: "http://127.0.0.1:\${port}/health", every: 200ms, timeout: 400ms, failures: 3 }
    verify:
      - { soak: 1s }
  front:
    driver: process
    command: [${JSON.stringify(process.execPath)}, ${JSON.stringify(PROGRAM)}, ${JSON.stringify(frontConfigPath(dataDir))}, "${ports.database}"]
    instances: 2
    ports: ${ports.fronts}
    config: [${JSON.stringify(frontConfigPath(dataDir))}]
    detect:
      - { http: "http://127.0.0.1:\${port}/health", every: 200ms, timeout: 400ms, failures: 3 }
    recover: { dependsOn: [db] }
    verify:
      - { soak: 1s }
`;
