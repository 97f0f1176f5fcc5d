// Programs that were written against the releases: the examples in their manuals, as git has kept them. Nobody can adapt these to a
// change that breaks them.
import { execFileSync } from 'node:child_process';
import { extract, root } from '../docs/snippets.js';
import { RELEASES } from './releases.js';

const git = (...words: string[]): string => execFileSync('git', words, { cwd: root, encoding: 'utf8' });

export const packagesImportedBy = (code: string): readonly string[] =>
  [...code.matchAll(/\bfrom '(?!node:)([^']+)'/g)].map(([, name]) => name!);

function needsOnlyReknit(code: string): boolean {
  const packages = packagesImportedBy(code);
  return packages.length > 0 && packages.every((name) => /^reknit(\/|$)/.test(name));
}

/** The manual of 0.4.0 has no TypeScript for these two entry points. */
const DRIVER_AND_CLIENT = `
import { test } from 'node:test';
import { createClient, EtcdError } from 'reknit/client';
import { defineKind, type FieldSchema, kindConformance } from 'reknit/driver';

const client = createClient({ endpoints: ['127.0.0.1:2379'] });
const limit: FieldSchema<number> = { '~standard': { validate: (value) => ({ value: Number(value) }) } };

export default defineKind({
  fields: { limit },
  process: (settings, { name, directory }) => ({ command: [name, directory, settings.limit.toFixed()] }),
  async probe({ port, signal, settings }) {
    signal.throwIfAborted();
    const garbage: string | undefined = await client.get('garbage/' + port);
    return { ok: Number(garbage) <= settings.limit, detail: garbage + ' old versions' };
  },
  actions: {
    compact: ({ port }) =>
      client.put('garbage/' + port, '0').then(
        () => ({ ok: true }),
        (error) => ({ ok: false, detail: error instanceof EtcdError ? error.message : 'unknown' }),
      ),
  },
});
await kindConformance({ file: 'reknit.yaml', component: 'cache' }, test);`;

/** Each file name tells the commit, the page and the line. */
export function releasedPrograms(): readonly { readonly file: string; readonly code: string }[] {
  const pages = git('grep', '-l', '^```ts', ...Object.values(RELEASES), '--', '*.md')
    .trim()
    .split('\n');
  const snippets = pages.flatMap((page) => extract(page, git('show', page))).filter(({ code }) => needsOnlyReknit(code));
  const files = new Map(snippets.map(({ page, line, code }) => [code, `${page.replace(/\W/g, '-')}-${line}.mts`]));
  files.set(DRIVER_AND_CLIENT, 'driver-and-client.mts');
  return [...files].map(([code, file]) => ({ file, code }));
}
