// Renders the table of flags for `reknit node --help`.
import { FLAG_SECTIONS, FLAGS, type UnsupportedFlag, type WorkingFlag } from './flag-table.js';

const EXAMPLES = `Examples:
  reknit node                                     one member on 2379/2380, data in default.reknit
  reknit node --name n1 --data-dir n1 --listen-client-urls http://127.0.0.1:2379 \\
    --listen-peer-urls http://127.0.0.1:2380 --initial-advertise-peer-urls http://127.0.0.1:2380 \\
    --initial-cluster n1=http://127.0.0.1:2380,n2=http://127.0.0.1:2390,n3=http://127.0.0.1:2400
Each flag may come from the environment: --data-dir is ETCD_DATA_DIR.`;

export function memberUsage(): string {
  const working = FLAG_SECTIONS.map(({ title, flags }) => [`${title}:`, ...Object.entries(flags).map(describe)].join('\n'));
  const unsupported = (title: string, support: UnsupportedFlag['support']): string =>
    [title, ...[...flagsByReason(support)].map(([reason, names]) => `  --${names.join('\n  --')}\n      ${reason}`)].join('\n');
  return [
    'Usage: reknit node [flags]',
    ...working,
    unsupported('Ignored with a warning:', 'ignored'),
    unsupported('Refused:', 'refused'),
    EXAMPLES,
  ].join('\n\n');
}

export function flagsByReason(support: UnsupportedFlag['support']): ReadonlyMap<string, readonly string[]> {
  const groups = new Map<string, string[]>();
  for (const [name, flag] of FLAGS)
    if (flag.support !== 'works' && flag.support === support) groups.getOrInsert(flag.reason, []).push(name);
  return groups;
}

function describe([name, { type, fallback, help }]: [string, WorkingFlag]): string {
  const placeholders = { text: 'TEXT', list: 'ITEM[,ITEM]', urls: 'URL[,URL]', boolean: '', duration: 'DURATION', number: 'N' };
  const placeholder = type.kind === 'choice' ? type.choices.filter(Boolean).join('|') : placeholders[type.kind];
  const unit = type.kind === 'number' ? ` ${type.unit}` : '';
  const isUnset = fallback === '' || fallback === 'false' || fallback === '0';
  return `${`  --${name} ${placeholder}`.trimEnd()}\n      ${help}${isUnset ? '' : ` (default ${fallback}${unit})`}`;
}
