// What `reknit init --watch --page URL` adds: two sections of reknit.yaml, and the channels' secrets in each machine's folder.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { PageSpec } from '@reknit/config';
import { orElse } from '../common/files.js';
import { invalidError, systemReason } from '../common/operation-error.js';
import { pagesLines } from '../watch/channel-flags.js';
import { CHANNELS_FOLDER, planSecretFiles, withSources } from '../watch/channel-secrets.js';
import type { Files } from './machine-files.js';

export interface FleetWatch {
  readonly watch?: boolean | undefined;
  readonly pages?: readonly PageSpec[] | undefined;
}

export interface WatchFiles {
  /** The lines for the end of reknit.yaml. */
  readonly sections: string;
  /** By their paths in a machine's folder. */
  readonly files: Files;
}

function contentOf(file: string): string {
  try {
    return readFileSync(file, 'utf8').trim();
  } catch (error) {
    throw invalidError(
      `cannot read ${file}: ${systemReason(error)}`,
      'name a file of this computer, which the hosts get a copy of',
    );
  }
}

/** @param known the folder of a machine that exists already. A new machine gets its secrets. @throws OperationError */
export function watchFiles({ watch = false, pages = [] }: FleetWatch, known: string): WatchFiles {
  const folder = join(known, CHANNELS_FOLDER);
  const written = withSources(pages, (source) =>
    typeof source === 'object' && 'file' in source ? contentOf(source.file) : source,
  );
  const { specs, files } = planSecretFiles(written, folder);
  const shipped = (path: string): string => `${CHANNELS_FOLDER}/${basename(path)}`;
  const relative = withSources(specs, (source) =>
    typeof source === 'object' && 'file' in source ? { file: shipped(source.file) } : source,
  );
  const present = orElse(() => readdirSync(folder), []).map((name) => [shipped(name), `${contentOf(join(folder, name))}\n`]);
  return {
    sections: [...(watch ? ['watch: true'] : []), ...pagesLines(relative), ''].join('\n'),
    files: Object.fromEntries([...present, ...[...files].map(([path, content]) => [shipped(path), content])]),
  };
}
