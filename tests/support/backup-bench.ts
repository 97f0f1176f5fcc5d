// A workbench with a key, and with a script that writes a continuous backup.
import { randomBytes } from 'node:crypto';
import { expect } from 'vitest';
import { requireShape } from './json-shapes.js';
import { type Running, useBench } from './reknit-command.js';

export const WRITER = `
  import { openStorage, readKeyFile, runBackup } from '${new URL('../../packages/store/backup/dist/index.js', import.meta.url)}';
  import { createClient } from '${new URL('../../packages/client/dist/index.js', import.meta.url)}';
  import { createNodeRuntime } from '${new URL('../../packages/runtime/dist/node/index.js', import.meta.url)}';
  const { clock, random } = createNodeRuntime({ log: console });
  const [to, endpoints] = process.argv.slice(2);
  await runBackup({
    clock, random, storage: await openStorage({ to }, clock),
    key: await readKeyFile('key'), client: createClient({ endpoints }), scratchDirectory: '.',
    everyMs: 300, keepMs: 3600000, flushMs: 30, signal: new AbortController().signal,
    onStatus: ({ storedRevision }) => console.log('stored', storedRevision ?? 'nothing', ''),
  });`;

export const stored = (writer: Running, revision: number): Promise<string> => writer.said(new RegExp(`stored ${revision} `));

export function useBackupBench() {
  const bench = useBench();
  bench.write('key', randomBytes(32).toString('hex'));
  bench.write('writer.mjs', WRITER);

  function answer(schema: string, ...words: readonly string[]): Record<string, unknown> {
    const { code, output, errors } = bench.run(...words, '--json');
    expect({ code, errors }).toEqual({ code: 0, errors: '' });
    requireShape(schema, JSON.parse(output));
    return JSON.parse(output);
  }

  return { bench, answer };
}
