// Checks what Reknit relies on in a component kind, by running the first instance of a component as a real process.
import { deepStrictEqual, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Millis } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { heartbeatProbe } from '@reknit/linux';
import { completeDriver } from '@reknit/model';
import type { ProcessIdentity, Runtime } from '@reknit/runtime';
import { askProbe } from '../probes/ask-probe.js';
import { createInstruments } from '../probes/instruments.js';
import { componentDriverOf } from '../process/component-driver.js';
import { ProcessDriver } from '../process/process-driver.js';
import { type Checks, type ConformanceBench, type DefineCheck, defineChecks, ORDER, type Trial } from './conformance.js';

const WITHIN_MS: Millis = 10_000;

/** Defines the checks that apply to the component. They share its port and files, so they must run one at a time. */
export function componentConformance(component: ProcessComponent, runtime: Runtime, define: DefineCheck): void {
  defineChecks(checksOf(component), async () => benchOf(component, runtime), define);
}

function checksOf(component: ProcessComponent): Checks {
  const heartbeat = heartbeatProbe(instantiate(component, { instance: 1, port: component.ports[0] }).detect);
  const requireProbe = async (expected: 'pass' | 'fail'): Promise<void> => {
    if (heartbeat === undefined) return;
    const { outcome, detail, skipped } = await askProbe(heartbeat.probe, heartbeat.timeoutMs);
    ok(skipped === undefined && (outcome === 'good') === (expected === 'pass'), `the probe must ${expected}: ${detail}`);
  };
  const requireHealthy = async ({ driver, subject }: Trial): Promise<void> => {
    await requireProbe('pass');
    const answer = await driver.verify?.(subject, WITHIN_MS);
    deepStrictEqual(answer?.kind, 'good', `the verification must pass: ${answer?.detail}`);
  };
  const checks: Record<string, Checks[string]> = {
    'a started instance becomes ready and passes its verification': async (trial) => {
      await trial.running();
      await requireHealthy(trial);
    },
  };
  for (const fault of heartbeat === undefined ? [] : (['crash', 'hang'] as const))
    checks[`the probe fails in time after a ${fault}`] = async (trial) => {
      const { process, ends } = await trial.running();
      await trial.bench[fault](process);
      await (fault === 'crash'
        ? trial.told(ends)
        : trial.until('it hangs', () => trial.driver.state(process) === 'stopped' || undefined));
      await requireProbe('fail');
    };
  for (const action of component.kind?.actions ?? [])
    checks[`${action} succeeds twice in a row and leaves the instance healthy`] = async (trial) => {
      const { driver, subject } = trial;
      const { process, ends } = await trial.running();
      if (action === 'rebuild') await Promise.all([driver.stop(subject, process, WITHIN_MS), trial.told(ends)]);
      for (const attempt of [1, 2]) {
        const outcome = await driver.act?.(subject, action, { ...ORDER, attempt });
        deepStrictEqual(outcome?.kind, 'done', `call ${attempt} of ${action} must succeed: ${outcome?.detail}`);
      }
      if (action === 'rebuild') await trial.running('conformance/rebuilt');
      await requireHealthy(trial);
    };
  return checks;
}

function benchOf(component: ProcessComponent, runtime: Runtime): ConformanceBench {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-conformance-'));
  const subject = `${component.name}-1`;
  const own = componentDriverOf(
    new ProcessDriver({ runtime, components: [component], directory, instruments: createInstruments() }),
  );
  const started: ProcessIdentity[] = [];
  const driver = completeDriver(own);
  driver.start = (...words) => {
    started.push(own.start(...words));
    return started.at(-1)!;
  };
  // The instance leads a process group, and may be a wrapper of the program that serves.
  const signal = (name: NodeJS.Signals) => (leader: ProcessIdentity) => void process.kill(-leader.pid, name);
  return {
    driver,
    subject,
    successor: () => driver,
    crash: signal('SIGKILL'),
    hang: signal('SIGSTOP'),
    heal: signal('SIGCONT'),
    patienceMs: component.policy.startWithinMs,
    close: async () => {
      for (const each of started) await own.fence(subject, each, WITHIN_MS);
      own.end();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
