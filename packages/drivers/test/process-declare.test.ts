// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
import { utimesSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Boot, DetectSpec, ProcessEnd } from '@reknit/recovery';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { freePorts } from '../../../tests/support/ports.js';
import { createInstruments, LOG_DEFAULTS, type ProcessComponent, ProcessDriver } from '../src/index.js';
import { type Scratch, scratchDirectory } from './support/scratch.js';

const PROGRAM = fileURLToPath(new URL('./support/fake-component.mjs', import.meta.url));
const runtime = createNodeRuntime({ log: { log: () => undefined } });

let scratch: Scratch;
let ports: readonly number[];
const started: ProcessIdentity[] = [];
const drivers: ProcessDriver[] = [];

beforeEach(async () => {
  scratch = scratchDirectory();
  ports = await freePorts(3);
});
afterEach(() => {
  for (const driver of drivers.splice(0)) driver.end();
  for (const process of started.splice(0)) endGroup(process.pid);
  scratch.remove();
});

function endGroup(pid: number): void {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // Gone already.
  }
}

const HEALTH: DetectSpec = {
  kind: 'probe',
  probe: {
    kind: 'http',
    name: 'health',
    url: 'http://127.0.0.1:${port}/health',
    method: 'GET',
    headers: {},
    expectStatus: [{ from: 200, to: 299 }],
  },
  everyMs: 50,
  timeoutMs: 500,
  failures: 2,
};

function componentOf(changed: Partial<ProcessComponent> = {}): ProcessComponent {
  return {
    driver: 'process',
    name: 'web',
    instances: 2,
    command: [process.execPath, PROGRAM, '--port', '${port}'],
    cwd: scratch.path,
    env: { GREETING: 'I am ${subject}' },
    ports,
    stop: { signal: 'SIGTERM', graceMs: 5000 },
    log: LOG_DEFAULTS,
    config: [],
    detect: [HEALTH],
    verify: { probes: [] },
    policy: { mode: 'active', dependsOn: [], maxConcurrent: 1, group: 'web' },
    ...changed,
  };
}

function driverOf(component: ProcessComponent): ProcessDriver {
  const driver = new ProcessDriver({
    runtime,
    components: [component],
    directory: `${scratch.path}/agent`,
    instruments: createInstruments(),
  });
  drivers.push(driver);
  return driver;
}

let lives = 0;

function start(
  driver: ProcessDriver,
  subject = 'web-1',
  token = `life ${++lives}`,
): { process: ProcessIdentity; ended: Promise<ProcessEnd> } {
  let end: (end: ProcessEnd) => void = () => undefined;
  const ended = new Promise<ProcessEnd>((resolve) => (end = resolve));
  const process = driver.start(subject, token, end);
  started.push(process);
  return { process, ended };
}

const READY_WITHIN_MS = 180_000;

async function ready(driver: ProcessDriver, subject = 'web-1'): Promise<Boot> {
  for (const end = Date.now() + READY_WITHIN_MS; Date.now() < end; ) {
    const boot = await driver.identify(subject, 500);
    if (boot !== undefined) return boot;
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  throw new Error(`${subject} did not become ready: ${driver.lastWords(subject)}`);
}

describe('the process driver, given a new declaration,', () => {
  it('keeps the declaration of a running instance until its next start, also over the end of the agent', async () => {
    const changed = componentOf({ env: { GREETING: 'new' }, ports: [ports[2]!, ports[1]!] });
    const first = driverOf(componentOf());
    const old = start(first);
    await ready(first);
    first.declare([changed]);
    for (const driver of [first, driverOf(changed)]) {
      expect(driver.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[0]}`);
      expect(driver.drift([changed])[0]).toMatchObject({ outdatedFields: ['env.GREETING', 'ports'], nextPort: ports[2] });
      expect((await ready(driver)).process).toEqual(old.process);
    }
    await first.stop('web-1', old.process, 5000);
    await old.ended;
    start(first);
    await ready(first);
    expect(first.endpoint('web-1')).toBe(`http://127.0.0.1:${ports[2]}`);
    expect(first.drift([changed])[0]?.outdatedFields).toEqual([]);
  });

  it('asks a running instance with new probes at once, where nothing else has changed', async () => {
    const driver = driverOf(componentOf());
    start(driver);
    await ready(driver);
    const probe = { kind: 'tcp', name: 'other port', address: `127.0.0.1:${ports[2]}` } as const;
    driver.declare([componentOf({ detect: [{ ...HEALTH, probe }] })]);
    expect(await driver.probe('web-1', 500)).toMatchObject({ connect: 'refused' });
  });

  it('holds an instance that is declared no more until it is forgotten, also in the next agent', async () => {
    const one = componentOf({ instances: 1, ports: [ports[0]!] });
    const driver = driverOf(componentOf());
    const { process } = start(driver, 'web-2');
    await ready(driver, 'web-2');
    driver.declare([one]);
    const options = { runtime, components: [one], directory: `${scratch.path}/agent`, instruments: createInstruments() };
    const next = new ProcessDriver({ ...options, surplus: ['web-2', 'web-3'] });
    drivers.push(next);
    for (const each of [driver, next]) {
      expect(each.subjects).toEqual(['web-1', 'web-2']);
      expect((await ready(each, 'web-2')).process).toEqual(process);
    }
    driver.forget(['web-1', 'web-2']);
    expect(driver.subjects).toEqual(['web-1']);
  });

  it('tells which config files have other content than an instance has read', () => {
    const path = `${scratch.path}/settings`;
    writeFileSync(path, 'one');
    const component = componentOf({ config: [path] });
    const driver = driverOf(component);
    const outdated = () => driver.drift([component])[0]?.outdatedFiles;
    start(driver);
    utimesSync(path, 1, 1);
    expect(outdated()).toEqual([]);
    writeFileSync(path, 'two');
    expect(outdated()).toEqual([path]);
    driver.noteReloaded('web-1');
    expect(outdated()).toEqual([]);
  });
});
