import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Instruments, ProbeAnswer } from '@reknit/diagnosis';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { scratchDirectory } from '../../../../../../tests/support/scratch.js';
import { expandKind } from '../../../src/kinds/expand-kind.js';
import { createInstruments } from '../../../src/probes/instruments.js';
import { verifyDeclared } from '../../../src/process/verify.js';

let scratch: string;
beforeEach(() => {
  scratch = scratchDirectory();
});

function write(name: string, text: string): string {
  const path = join(scratch, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const expand = (driver: string, fields: Record<string, unknown> = {}): ReturnType<typeof expandKind> =>
  expandKind({ driver, name: 'db', directory: scratch, fields });

const SIZED = `
const size = { '~standard': { validate: (value) => (value > 0 ? { value } : { issues: [{ message: 'expected a size' }] }) } };
console.log('output of the module');
export default {
  fields: { size },
  process: ({ size }, { name }) => ({ command: [name, String(size)] }),
  actions: { compact: () => ({ ok: true }) },
};`;

describe('expandKind', () => {
  it('adds nothing to a process', () => {
    expect(expand('process')).toMatchObject({ ok: true, ownFields: [], defaults: {}, actions: [] });
  });

  it('turns the fields of a module into those of a process', () => {
    write('kind.mjs', SIZED);
    const expected = { ok: true, ownFields: ['size'], defaults: { command: ['db', '3'] }, actions: ['compact'] };
    expect(expand('./kind.mjs', { size: 3 })).toMatchObject(expected);
  });

  it.each([{ main: 'kind.js' }, { exports: { import: './kind.js' } }])('finds an installed package with %j', (entry) => {
    write('node_modules/sized/package.json', JSON.stringify({ type: 'module', ...entry }));
    write('node_modules/sized/kind.js', SIZED);
    expect(expand('sized', { size: 3 })).toMatchObject({ ok: true, ownFields: ['size'] });
  });

  it('reports a wrong or missing field at that field', () => {
    write('kind.mjs', SIZED);
    const refusal = (message: string): object => ({ ok: false, problems: [{ path: ['size'], message }] });
    expect(expand('./kind.mjs', { size: 0 })).toEqual(refusal('is invalid: expected a size'));
    expect(expand('./kind.mjs')).toEqual(refusal('is missing: expected a size'));
  });

  it.each([
    ['./missing.mjs', '', 'there is no such file'],
    ['docker', '', 'expected process'],
    ['fs', '', 'expected process'],
    ['constructor', '', 'expected process'],
    ['./kind.mjs', 'export default {', 'Unexpected end of input'],
    ['./kind.mjs', 'throw new Error("broken")', 'broken'],
    ['./kind.mjs', 'process.exit(3)', 'exited without an answer (3)'],
    ['./kind.mjs', 'await new Promise(() => {})', 'never settles'],
    ['./kind.mjs', 'export const kind = {}', 'its default export is not a component kind'],
    ['./kind.mjs', 'export default { fields: { size: 1 }, process() {} }', 'fields.size: Expected a Standard Schema'],
    ['./kind.mjs', 'export default { fields: {}, process() {}, actions: { vacuum() {} } }', 'actions.vacuum'],
    ['./kind.mjs', 'export default { fields: {}, process() {} }', 'must return an object'],
    ['./kind.mjs', 'export default { fields: {}, process: async () => ({}) }', 'must return an object'],
  ])('refuses %s with the text "%s" at the field driver', (driver, text, message) => {
    write('kind.mjs', text);
    expect(expand(driver)).toEqual({ ok: false, problems: [{ path: ['driver'], message: expect.stringContaining(message) }] });
  });
});

describe("a call of a module's kind", () => {
  const logged: string[] = [];
  const instruments: Instruments = createInstruments({ log: (level, message) => void logged.push(`${level} ${message}`) });

  function probeOf(body: string, call = 'verify') {
    const driver = write('kind.mjs', `export default { fields: {}, process: () => ({}), ${call}: ${body} };`);
    const target = { driver, subject: 'db-1', settings: { size: 3 }, port: 7, cwd: scratch, env: {} };
    return { kind: 'driver', name: `driver ${call}`, call, target } as const;
  }
  const ask = (body: string, timeoutMs = 5000): Promise<ProbeAnswer> => instruments.ask(probeOf(body), timeoutMs);

  it('is told the instance', async () => {
    const body = '({ subject, settings, port }) => ({ ok: false, detail: [subject, settings.size, port].join() })';
    expect(await ask(body)).toEqual({ outcome: 'bad', detail: 'db-1,3,7' });
  });

  it('counts a refused connection against the instance', async () => {
    const body = `async () => {
      const net = await import('node:net');
      const server = net.createServer().listen(0, '127.0.0.1');
      await new Promise((resolve) => server.on('listening', resolve));
      const { port } = server.address();
      await new Promise((resolve) => server.close(resolve));
      await fetch('http://127.0.0.1:' + port);
    }`;
    expect(await ask(body)).toEqual({ outcome: 'bad', detail: 'the connection failed (ECONNREFUSED)' });
  });

  it('counts an aborted call as silence of the instance', async () => {
    const body = '({ signal }) => new Promise((_, reject) => signal.addEventListener("abort", reject))';
    expect(await ask(body, 4000)).toMatchObject({ outcome: 'silent' });
  }, 20_000);

  it.each([
    ['() => { throw new Error("broken") }', 'threw: broken', 5000],
    ['() => true', 'did not return { ok }', 5000],
    ['() => process.exit(3)', 'exited (3)', 5000],
    ['() => new Promise(() => {})', 'did not return in time', 100],
  ])('does not blame the instance for %s', async (body, why, timeoutMs) => {
    expect(await ask(body, timeoutMs)).toEqual({ outcome: 'good', skipped: 'failed', detail: expect.stringContaining(why) });
  });

  it('does not pass a verification that could not run', async () => {
    const probes = [{ probe: probeOf('() => { throw new Error("broken") }'), timeoutMs: 5000 }];
    expect(await verifyDeclared({ probes }, instruments, 5000)).toMatchObject({ kind: 'wait' });
  });

  it('logs once why a probe is skipped, and uses the module again once it is mended', async () => {
    logged.length = 0;
    const probe = probeOf('() => { throw new Error("broken") }', 'probe');
    await vi.waitUntil(async () => (await instruments.ask(probe, 5000)).skipped === 'failed', 10_000);
    await instruments.ask(probe, 5000);
    expect(await instruments.ask(probeOf('() => ({ ok: true })', 'probe'), 5000)).toEqual({ outcome: 'good', detail: 'passed' });
    expect(logged).toEqual([
      expect.stringMatching(/^warn db-1: driver probe: .*threw: broken/),
      'info db-1: driver probe works again',
    ]);
  });
});
