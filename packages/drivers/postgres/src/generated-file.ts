// A configuration file that Reknit generates. `SHOW hba_file` leads people to it, so a checksum tells whether somebody has edited it.
import { createHash } from 'node:crypto';
import { linesOf } from './access-rules.js';
import type { Layout } from './layout.js';

export const GENERATED = ['postgresql.conf', 'pg_hba.conf', 'pg_ident.conf'] as const;
export type Generated = (typeof GENERATED)[number];

export const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 8);

const checksumOf = (text: string): string => digestOf(linesOf(text).join('\n'));

const withHeader = (name: Generated, body: string): string =>
  `# Reknit generates this file. Make changes in reknit.yaml, or in ${name} in the data directory.\n# checksum ${checksumOf(body)}\n${body}`;

export const isGeneratedFrom = (layout: Layout, name: Generated, body: string): boolean =>
  layout.readText(layout.inOwn(name)) === withHeader(name, body);

export const writeGenerated = (layout: Layout, name: Generated, body: string): void =>
  layout.write(layout.inOwn(name), withHeader(name, body));

export function isEditedByHand(layout: Layout, name: Generated): boolean {
  const text = layout.readText(layout.inOwn(name));
  const recorded = /^# checksum (\w+)$/m.exec(text)?.[1];
  // Version 0.2 wrote no checksum.
  if (recorded === undefined) return text !== '' && !text.startsWith('# Reknit writes');
  return recorded !== checksumOf(text);
}
