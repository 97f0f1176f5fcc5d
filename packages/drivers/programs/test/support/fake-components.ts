// Process drivers over instances of fake-component.mjs, which serves HTTP on its port.
// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
import { fileURLToPath } from 'node:url';
import type { DetectSpec } from '@reknit/diagnosis';
import { killQuietly } from '@reknit/drill/rig';
import type { ProcessComponent } from '@reknit/kinds';
import type { ComponentDriver } from '@reknit/programs';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, beforeEach } from 'vitest';
import { freePorts } from '../../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { defaultComponent, httpGet, launch, processDriver, ready, type Started } from './driver-bench.js';

export const PROGRAM = fileURLToPath(new URL('./fake-component.mjs', import.meta.url));
export const runtime = createNodeRuntime({ log: { log: () => undefined } });

export let scratch: string;
export let ports: readonly number[];
export const started: ProcessIdentity[] = [];
export const drivers: ComponentDriver[] = [];

/** Gives each test of the calling file a fresh `scratch` and `ports`, and ends what the test has started. */
export function useFakeComponents(): void {
  beforeEach(async () => {
    scratch = scratchDirectory();
    ports = await freePorts(3);
  });
  afterEach(() => {
    for (const driver of drivers.splice(0)) driver.end();
    for (const process of started.splice(0)) killQuietly(-process.pid);
  });
}

export const HEALTH: DetectSpec = {
  kind: 'probe',
  probe: httpGet('health', 'http://127.0.0.1:${port}/health', 299),
  everyMs: 50,
  timeoutMs: 500,
  failures: 2,
};

export function componentOf(changed: Partial<ProcessComponent> = {}, ...flags: readonly string[]): ProcessComponent {
  return {
    ...defaultComponent(scratch),
    instances: 2,
    command: [process.execPath, PROGRAM, '--port', '${port}', ...flags],
    env: { GREETING: 'I am ${subject}' },
    ports,
    stop: { signal: 'SIGTERM', graceMs: 5000 },
    detect: [HEALTH],
    ...changed,
  };
}

export function driverOf(component: ProcessComponent, changed: Partial<Runtime> = {}, directory = 'agent'): ComponentDriver {
  const driver = processDriver({ ...runtime, ...changed }, component, `${scratch}/${directory}`);
  drivers.push(driver);
  return driver;
}

let starts = 0;

export function start(driver: ComponentDriver, subject = 'web-1', token = `start ${++starts}`): Started {
  const life = launch(driver, subject, token);
  started.push(life.process);
  return life;
}

export async function startUntilReady(driver: ComponentDriver, subject?: string, token?: string): Promise<Started> {
  const life = start(driver, subject, token);
  await ready(driver, subject);
  return life;
}
