// A new built-in kind is one folder and one line in `KINDS`. This test adds that line, and nothing else knows the kind.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { kindConformance } from '../../packages/cli/src/driver.js';
import { parseDeclaration } from '../../packages/host/src/agent/agent-config.js';
import { readSettingsFile } from '../../packages/operations/src/cluster/layout/settings.js';
import { freePortBlock } from '../support/ports.js';
import { scratchDirectory } from '../support/scratch.js';

vi.mock('../../packages/drivers/programs/src/kinds/built-in.js', async (original) => {
  const { KINDS } = await original<typeof import('../../packages/drivers/programs/src/kinds/built-in.js')>();
  const { defineKind } = await import('../../packages/drivers/kinds/src/kind.js');
  const v = await import('valibot');
  const server = "http.createServer((_, response) => response.end(process.argv[1])).listen(process.env.PORT, '127.0.0.1')";
  const greeter = defineKind({
    fields: { greeting: v.string(), flaw: v.optional(v.picklist(['blind', 'throws', 'once'])) },
    process: ({ greeting }) => ({ command: [process.execPath, '--eval', server, greeting] }),
    probeTiming: { timeoutMs: 2000 },
    async probe({ port, signal, settings: { greeting, flaw } }) {
      if (flaw === 'throws') throw new Error('a mistake');
      return { ok: flaw === 'blind' || (await (await fetch(`http://127.0.0.1:${port}`, { signal })).text()) === greeting };
    },
    actions: {
      compact({ settings, cwd }) {
        writeFileSync(join(cwd, `compacted-${settings.flaw}`), '', { flag: settings.flaw === 'once' ? 'wx' : 'w' });
        return { ok: true };
      },
    },
  });
  return { KINDS: { ...KINDS, greeter } };
});

const PATIENCE_MS = 60_000;
const directory = scratchDirectory();
const ports = await freePortBlock(1);

function declare(fields: object): string {
  const file = join(directory, 'reknit.yaml');
  const hello = { driver: 'greeter', greeting: 'hello', ports, recover: { ladder: ['compact', 'page'] }, ...fields };
  writeFileSync(file, JSON.stringify({ components: { hello } }));
  return file;
}

describe('a new built-in kind', async () => {
  test('is read from reknit.yaml, and reaches the agent unchanged', async () => {
    const { components } = await readSettingsFile(declare({}));
    expect(components).toMatchObject([{ driver: 'greeter', kind: { settings: { greeting: 'hello' }, actions: ['compact'] } }]);
    expect(parseDeclaration(JSON.parse(JSON.stringify({ components, pages: [] }))).components).toEqual(components);
    await expect(readSettingsFile(declare({ greeting: 7 }))).rejects.toThrow('components.hello.greeting is invalid');
    await expect(readSettingsFile(declare({ driver: 'greter' }))).rejects.toThrow('did you mean "greeter"');
  });

  await kindConformance({ file: declare({}), component: 'hello' }, (name, body) => test(name, body, PATIENCE_MS));
});

test.each([
  ['blind', 'the probe fails in time after a crash', 'the probe must fail'],
  ['blind', 'the probe fails in time after a hang', 'the probe must fail'],
  ['throws', 'a started instance becomes ready and passes its verification', 'a mistake'],
  ['once', 'compact succeeds twice in a row and leaves the instance healthy', 'call 2 of compact must succeed'],
])(
  'the conformance suite finds the flaw "%s" by the check "%s"',
  async (flaw, check, message) => {
    const checks = new Map<string, () => Promise<void>>();
    await kindConformance({ file: declare({ flaw }), component: 'hello' }, (name, body) => checks.set(name, body));
    await expect(checks.get(check)!()).rejects.toThrow(message);
  },
  PATIENCE_MS,
);
