// `agent/misreadings.json` names the deployed values that did not arrive as they were typed. Only the text of reknit.yaml tells that,
// and `reknit status` does not read it, because reading a file loads the drivers that it names.
import { readFileSync, rmSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { attempt, readJson } from '@reknit/base';
import { agentConfigPath, digestOfSource } from '@reknit/host/agent';
import { replaceNodeFile } from '@reknit/runtime/node';
import * as v from 'valibot';

const VALUE = v.object({ component: v.nullable(v.string()), text: v.string(), stored: v.string() });
const NOTE = v.object({ file: v.string(), digest: v.string(), values: v.array(VALUE) });

type NotedValue = v.InferOutput<typeof VALUE>;

const notePath = (dataDir: string): string => join(dirname(agentConfigPath(dataDir)), 'misreadings.json');

/** A full disk must not keep anything from starting. */
export function noteMisreadings(dataDir: string, file: string, values: readonly NotedValue[]): void {
  if (values.length === 0) return void attempt(() => rmSync(notePath(dataDir), { force: true }));
  const note = { file: resolve(file), digest: digestOfSource(file), values };
  attempt(() => replaceNodeFile(notePath(dataDir), `${JSON.stringify(note)}\n`));
}

/** The note says nothing about a file that was edited since. One that has gone was staged for a single command. */
export function notedMisreadings(dataDir: string): readonly NotedValue[] {
  const note = readJson(NOTE, () => readFileSync(notePath(dataDir), 'utf8'));
  return note !== undefined && note.digest === (digestOfSource(note.file) ?? note.digest) ? note.values : [];
}
