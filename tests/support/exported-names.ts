// Lists the names that the packages' entry points export, types included, by reading their sources.
import { join } from 'node:path';

type Read = (path: string) => string;

function namesIn(path: string, read: Read): string[] {
  const text = read(path).replaceAll(/\/\*.*?\*\/|^\s*\/\/[^\n]*/gms, '');
  const declared = /^export (?:declare |abstract |async )*(?:const|let|function\*?|class|interface|type) (\w+)/gm;
  const listed = [...text.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list]) => list.split(','));
  return [
    ...[...text.matchAll(declared), ...text.matchAll(/^export \* as (\w+)/gm)].map(([, name]) => name),
    ...listed.flatMap((item) => /(\w+)\s*$/.exec(item)?.slice(1) ?? []),
    ...[...text.matchAll(/^export (?:type )?\* from '(\.[^']+)\.js'/gm)].flatMap(([, target]) =>
      namesIn(join(path, '..', `${target}.ts`), read),
    ),
    ...[...text.matchAll(/^export (?:type )?\* from '@reknit\/([\w-]+)'/gm)].flatMap(([, name]) =>
      namesIn(`packages/${name}/src/index.ts`, read),
    ),
  ];
}

/** Returns the names by entry point, such as `@reknit/runtime/node`. `read` takes paths from the repository's root. */
export function exportedNames(folder: string, read: Read): Record<string, string[]> {
  const { name, exports = {} } = JSON.parse(read(join(folder, 'package.json')));
  const entries = Object.entries<{ source?: string }>(exports).filter(([, { source }]) => source !== undefined);
  return Object.fromEntries(
    entries.map(([entry, { source }]) => [name + entry.slice(1), namesIn(join(folder, source!), read).sort()]),
  );
}
