// biome-ignore-all lint/suspicious/noTemplateCurlyInString: it is what stands in a declaration
// The suite that third parties run on their own drivers, on those that Reknit ships.
import { fileURLToPath } from 'node:url';
import type { ProcessComponent } from '@reknit/kinds';
import { createNodeDriver } from '@reknit/members';
import type { Driver } from '@reknit/model';
import type { ComponentDriver } from '@reknit/programs';
import type { ProcessIdentity } from '@reknit/runtime';
import { createNodeRuntime } from '@reknit/runtime/node';
import { describe, expect, it } from 'vitest';
import { freePortBlock } from '../../../../../tests/support/ports.js';
import { scratchDirectory } from '../../../../../tests/support/scratch.js';
import { fakeNode, NODE_SECRET } from '../../../members/test/support/fake-node.js';
import { type ConformanceBench, driverConformance } from '../../src/conformance/index.js';
import { defaultComponent, httpGet, processDriver } from '../support/driver-bench.js';

const runtime = createNodeRuntime({ log: { log: () => undefined } });
const program = (name: string): string => fileURLToPath(new URL(`../support/${name}`, import.meta.url));

type Hands = Pick<ConformanceBench, 'crash' | 'hang' | 'heal' | 'close'>;

/** Real faults by real signals; the driver's own starts are noted, so that none is left. */
function handsFor(driver: Driver, end: () => void): Hands & { readonly driver: Driver } {
  const started: ProcessIdentity[] = [];
  const signal = (name: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT') => (process: ProcessIdentity) =>
    void runtime.processes.signal(process, name);
  const start: Driver['start'] = (...words) => {
    const process = driver.start(...words);
    started.push(process);
    return process;
  };
  return {
    driver: new Proxy(driver, {
      get: (target, name) => {
        const value: unknown = name === 'start' ? start : Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    }),
    crash: signal('SIGKILL'),
    hang: signal('SIGSTOP'),
    heal: signal('SIGCONT'),
    close: () => {
      for (const process of started) runtime.processes.signal(process, 'SIGKILL');
      end();
    },
  };
}

describe('the node driver', () => {
  driverConformance(async () => {
    const node = fakeNode('n1', await freePortBlock(1), scratchDirectory());
    const successor = (): Driver => createNodeDriver({ runtime, nodes: [node], secret: Buffer.from(NODE_SECRET) });
    return { subject: 'n1', successor, ...handsFor(successor(), () => undefined) };
  }, it);
});

async function processBench(): Promise<ConformanceBench> {
  const scratch = scratchDirectory();
  const port = await freePortBlock(2);
  const probe = httpGet('health', 'http://127.0.0.1:${port}/health', 200);
  const component: ProcessComponent = {
    ...defaultComponent(scratch),
    command: [process.execPath, program('fake-component.mjs'), '--port', '${port}'],
    ports: [port, port + 1],
    detect: [{ kind: 'probe', probe, everyMs: 20, timeoutMs: 1000, failures: 3 }],
    verify: { probes: [{ probe, timeoutMs: 1000 }] },
  };
  const drivers: ComponentDriver[] = [];
  const successor = (): Driver => {
    const driver = processDriver(runtime, component, `${scratch}/agent`);
    drivers.push(driver);
    return driver;
  };
  const end = (): void => {
    for (const driver of drivers) driver.end();
  };
  return { subject: 'web-1', successor, ...handsFor(successor(), end) };
}

describe('the process driver', () => driverConformance(processBench, it));

describe('the suite', () => {
  /** Runs one check on a driver that is wrong in one way, and not for long, or on one that is right. */
  async function tried(check: string, wrong?: (driver: Driver) => Partial<Driver>): Promise<void> {
    const bodies = new Map<string, () => Promise<void>>();
    const bench = async (): Promise<ConformanceBench> => {
      const here = await processBench();
      if (wrong === undefined) return here;
      const mutation = wrong(here.driver);
      const driver = new Proxy(here.driver, {
        get: (target, name) => Reflect.get(name in mutation ? mutation : target, name),
      });
      return { ...here, driver, patienceMs: 1000 };
    };
    driverConformance(bench, (name, body) => void bodies.set(name, body));
    const body = bodies.get(check);
    if (body === undefined) throw new Error(`there is no check "${check}"`);
    await body();
  }

  it.each<[string, string, (driver: Driver) => Partial<Driver>]>([
    [
      'says gone and ends nobody',
      'ends a hanging process by force, and answers when the kernel has confirmed it',
      () => ({ fence: async () => 'gone' }),
    ],
    [
      'tells an end twice',
      'reports the exit of a crashed process once, and then reports it as gone',
      (driver) => ({
        start: (subject, token, onEnd) =>
          driver.start(subject, token, (end) => {
            onEnd(end);
            onEnd(end);
          }),
      }),
    ],
    [
      'gives all lives one name',
      'gives each boot a new name',
      (driver) => ({
        identify: async (...words) => {
          const boot = await driver.identify(...words);
          return boot === undefined ? undefined : { ...boot, bootId: 'always' };
        },
      }),
    ],
    ['takes anybody for its subject', 'refuses a subject that it does not have', () => ({ endpoint: () => 'http://somewhere' })],
    [
      'identifies what does not answer',
      'answers in time for a subject that hangs, and reaches it again when it resumes',
      () => ({ probe: async () => ({ connect: 'accepted', health: 'good' }) }),
    ],
    [
      'rejects what it does not know',
      'refuses an action that it does not know by an answer, not by a rejection',
      () => ({ act: () => Promise.reject(new Error('what?')) }),
    ],
  ])('finds a driver that %s', async (_, check, wrong) => {
    await expect(tried(check, wrong)).rejects.toThrow();
    await expect(tried(check)).resolves.toBeUndefined();
  });
});
