// The `reknit` command with a known bug, for checkers that drive real processes.
import { readFileSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { applyEdit, type Mutant } from '../mutation/mutant.js';
import { LAUNCHER } from './reknit-command.js';
import { scratchDirectory } from './scratch.js';

const ROOT = new URL('../../', import.meta.url);

/** Its processes load the changed sources in place of their compiled modules. REKNIT_TRACE keeps them from loading the bundles. */
export function mutatedLauncher({ name, edits }: Pick<Mutant, 'name' | 'edits'>): string {
  const modules = [...Map.groupBy(edits, ({ file }) => file)].map(([file, own]) => {
    const source = own.reduce((code, edit) => applyEdit(name, code, edit), readFileSync(new URL(file, ROOT), 'utf8'));
    return [new URL(file.replace('/src/', '/dist/').replace(/\.ts$/, '.js'), ROOT).href, stripTypeScriptTypes(source)];
  });
  const directory = scratchDirectory();
  const [hook, launcher] = [join(directory, 'hook.mjs'), join(directory, 'reknit.mjs')];
  writeFileSync(
    hook,
    `import { registerHooks } from 'node:module';
const sources = new Map(${JSON.stringify(modules)});
registerHooks({
  load: (url, context, next) =>
    sources.has(url) ? { format: 'module', source: sources.get(url), shortCircuit: true } : next(url, context),
});`,
  );
  writeFileSync(
    launcher,
    `import './hook.mjs';
Object.assign(process.env, { NODE_OPTIONS: ${JSON.stringify(`--import=${hook}`)}, REKNIT_TRACE: '1' });
await import(${JSON.stringify(LAUNCHER)});`,
  );
  return launcher;
}
