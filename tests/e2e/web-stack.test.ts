// Debian's nginx, Redis and PostgreSQL and a web application under one reknit.yaml. Each is killed, stopped, filled and
// misconfigured in turn. The tests judge what a client sees, and that no other process is replaced.
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { commandLineOf, directoryOf, findProcesses } from '@reknit/drill/rig';
import { type TestContext, test } from 'vitest';
import { WebStack } from '../support/web-stack.js';

/** `masked`: no request fails while its first instance is away. */
const COMPONENTS = [
  { name: 'postgres', config: 'postgresql.conf', masked: false, complaint: /postgresql\.conf/ },
  { name: 'redis', config: 'redis.conf', masked: true, complaint: /Bad directive/ },
  { name: 'app', config: 'app.json', masked: true, complaint: /SyntaxError/ },
  { name: 'nginx', config: 'nginx.conf', masked: false, complaint: /nginx\.conf/ },
];

interface Victim {
  readonly stack: WebStack;
  readonly component: (typeof COMPONENTS)[number];
  readonly subject: string;
  readonly pid: number;
  /** Waits until `up` has reported this phase of the victim's incident. */
  reported(phase: string, text?: string): Promise<string>;
}

async function strikeEach(
  { expect, onTestFailed, onTestFinished }: TestContext,
  fault: (victim: Victim) => Promise<void>,
  smallDisks: string[] = [],
) {
  const stack = new WebStack();
  onTestFailed(() => console.error(stack.up?.output));
  onTestFinished(() => stack.close());
  await stack.start(smallDisks);
  const whole = async () => {
    const from = stack.answers.length;
    await expect.poll(() => stack.answers.slice(from).slice(-6)).toEqual(Array(6).fill('complete'));
    const unwell = async () => {
      const { openIncidents, instances } = await stack.status();
      return [
        ...openIncidents,
        ...instances.filter(({ name, state }) => state !== (name === 'migrate-1' ? 'finished' : 'living')),
      ];
    };
    await expect.poll(unwell, { interval: 1000 }).toEqual([]);
  };
  await whole();
  expect(await stack.bench.command('config', 'check', '--strict')).toMatchObject({ code: 0, errors: '' });
  for (const component of COMPONENTS) {
    const subject = `${component.name}-1`;
    const { [subject]: pid, ...others } = await stack.pids();
    const [firstAnswer, firstOutput] = [stack.answers.length, stack.up.output.length];
    const reported = (phase: string, text = '') => stack.up.said(new RegExp(`${phase} +${subject} +${text}`), firstOutput);
    await fault({ stack, component, subject, pid: pid!, reported });
    await reported('resolved');
    await whole();
    expect(await stack.pids(), `the others, beside ${subject}`).toMatchObject(others);
    if (component.masked) expect(stack.answers.slice(firstAnswer), subject).not.toContain('failed');
    expect(await stack.lostOrders()).toEqual([]);
  }
  expect(await stack.stop()).toMatchObject({ code: 0 });
  await expect.poll(() => processesIn(stack.bench.directory)).toEqual([]);
}

const processesIn = (directory: string) => findProcesses((pid) => directoryOf(pid).startsWith(directory)).map(commandLineOf);

test.concurrent('a killed program comes back, though its workers outlive it', (context) =>
  strikeEach(context, async ({ pid, reported }) => {
    process.kill(pid, 'SIGKILL');
    await reported('diagnose', 'crash');
  }));

test.concurrent('a stopped program is replaced, though its port accepts', (context) =>
  strikeEach(context, async ({ pid, reported }) => {
    process.kill(pid, 'SIGSTOP');
    await reported('diagnose', 'hang');
  }));

test.concurrent('a full disk is named, restarts nothing, and is resolved once there is room', (context) =>
  strikeEach(
    context,
    async ({ stack, component, subject, pid, reported }) => {
      const ballast = stack.bench.path('var', component.name, 'ballast');
      context.expect(() => writeFileSync(ballast, Buffer.alloc(96 << 20))).toThrow(/ENOSPC/);
      await reported('diagnose', 'disk-full');
      await reported('escalated');
      rmSync(ballast);
      await reported('resolved');
      context.expect((await stack.pids())[subject]).toBe(pid);
    },
    COMPONENTS.map(({ name }) => name),
  ));

test.concurrent('a restart with a broken file fails with the reason, and the program is back once the file is mended', (context) =>
  strikeEach(context, async ({ stack, component, subject, pid }) => {
    const file = stack.bench.path(component.config);
    const sound = readFileSync(file);
    appendFileSync(file, 'no such setting {\n');
    const { code, output, errors } = await stack.bench.command('restart', subject);
    const said = output + errors;
    context.expect(said, JSON.stringify(said.slice(-250))).toMatch(component.complaint);
    context.expect(code, said).toBe(1);
    writeFileSync(file, sound);
    if (component.name !== 'nginx') return;
    // Its check has kept it running, and a reload is enough.
    context.expect(await stack.bench.command('reload', subject)).toMatchObject({ code: 0 });
    context.expect(await stack.pids()).toMatchObject({ [subject]: pid });
  }));
