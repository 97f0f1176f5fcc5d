// Process drivers over one scratch directory, with real processes. What was started is ended with the test.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DeclaredCommand, LOG_DEFAULTS } from '@reknit/config';
import type { ProbeSpec } from '@reknit/diagnosis';
import type { ProcessComponent } from '@reknit/kinds';
import type { Boot, Driver, Order, ProcessEnd } from '@reknit/model';
import { type ComponentDriver, componentDriverOf, createInstruments, ProcessDriver } from '@reknit/programs';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { onTestFinished } from 'vitest';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';

export const SUBJECT = 'web-1';
const READY_WITHIN_MS = 180_000;

export const shell = (script: string, timeoutMs = 600_000): DeclaredCommand => ({ command: ['sh', '-c', script], timeoutMs });

export function defaultComponent(cwd: string): ProcessComponent {
  return {
    driver: 'process',
    name: 'web',
    instances: 1,
    command: ['sleep', '600'],
    cwd,
    env: {},
    ports: [],
    stop: { signal: 'SIGTERM' },
    log: LOG_DEFAULTS,
    config: [],
    detect: [],
    verify: { probes: [] },
    policy: { mode: 'active', dependsOn: [], maxConcurrent: 1, group: 'web' },
  };
}

export function httpGet(name: string, url: string, statusMax: number): Extract<ProbeSpec, { kind: 'http' }> {
  return { kind: 'http', name, url, method: 'GET', headers: {}, expectStatus: [{ from: 200, to: statusMax }] };
}

export const ORDER: Order = {
  incident: 'i',
  step: 0,
  attempt: 1,
  epoch: undefined,
  expiresAt: Number.MAX_SAFE_INTEGER,
  process: undefined,
};

export function processDriver(runtime: Runtime, component: ProcessComponent, directory: string): ComponentDriver {
  return componentDriverOf(new ProcessDriver({ runtime, components: [component], directory, instruments: createInstruments() }));
}

export interface Started {
  readonly process: ProcessIdentity;
  readonly ended: Promise<ProcessEnd>;
}

export function launch(driver: Driver, subject: string, token: string): Started {
  let onEnd: (end: ProcessEnd) => void = () => undefined;
  const ended = new Promise<ProcessEnd>((resolve) => (onEnd = resolve));
  return { process: driver.start(subject, token, onEnd), ended };
}

export async function ready(driver: Driver, subject: string = SUBJECT): Promise<Boot> {
  for (const end = Date.now() + READY_WITHIN_MS; Date.now() < end;) {
    const boot = await driver.identify(subject, 500);
    if (boot !== undefined) return boot;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`${subject} did not become ready: ${driver.lastWords?.(subject)}`);
}

export class DriverBench {
  readonly warnings: string[] = [];
  readonly runtime: Runtime = createNodeRuntime({ log: { log: (level, text) => level === 'warn' && this.warnings.push(text) } });
  readonly directory: string = scratchDirectory();
  #starts = 0;

  component(declared: Partial<ProcessComponent>): ProcessComponent {
    return { ...defaultComponent(this.directory), ...declared };
  }

  driver(declared: Partial<ProcessComponent>, runtime: Runtime = this.runtime): ComponentDriver {
    const driver = processDriver(runtime, this.component(declared), this.path('agent'));
    onTestFinished(() => driver.end());
    return driver;
  }

  /** A driver that starts what it is asked to, and is killed at that moment: it never sees a timer or an exit. */
  doomedDriver(declared: Partial<ProcessComponent>): ComponentDriver {
    const { clock, processes } = this.runtime;
    return this.driver(declared, {
      ...this.runtime,
      clock: { now: () => clock.now(), wall: () => clock.wall(), soon: () => {}, after: () => ({ cancel: () => {} }) },
      processes: { ...processes, spawn: (options) => processes.spawn(options, () => {}) },
    });
  }

  start(driver: ComponentDriver): Started {
    const { process, ended } = launch(driver, SUBJECT, `start ${++this.#starts}`);
    onTestFinished(async () => void (await this.driver({}).fence(SUBJECT, process, 60_000)));
    return { process, ended };
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  /** Empty while there is no such file. */
  read(name: string): string {
    return existsSync(this.path(name)) ? readFileSync(this.path(name), 'utf8') : '';
  }

  write(name: string, text = ''): void {
    writeFileSync(this.path(name), text);
  }

  isAlive(pid: number): boolean {
    const identity = this.runtime.processes.identify(pid);
    return identity !== undefined && this.runtime.processes.state(identity) !== 'gone';
  }
}
