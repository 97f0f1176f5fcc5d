// Small tarballs for a site. They link to the Node.js and the libraries that are installed here, instead of holding them.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundleStandalone } from '../../../scripts/package/code.mjs';
import type { Site } from './site.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/** Puts NAME.tar.gz on the desk for each name, with the published bundle of a built checkout under that version number. */
export async function makeTarballs(
  site: Pick<Site, 'directory' | 'atDesk'>,
  versions: Readonly<Record<string, string>>,
  root: string = ROOT,
): Promise<void> {
  const scratch = mkdtempSync(join(site.directory, 'tarball-'));
  const home = join(scratch, 'reknit');
  await bundleStandalone(root, home);
  for (const folder of ['bin', 'node/bin']) mkdirSync(join(home, folder), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(home, 'node_modules'));
  symlinkSync(process.execPath, join(home, 'node/bin/node'));
  const launcher = '#!/bin/sh\nexec node "$(dirname "$(readlink -f "$0")")/../dist/package/main.js" "$@"\n';
  writeFileSync(join(home, 'bin/reknit'), launcher, { mode: 0o755 });
  const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  for (const [name, version] of Object.entries(versions)) {
    writeFileSync(
      join(home, 'package.json'),
      `${JSON.stringify({ name: 'reknit', version, type: 'module', dependencies }, null, 2)}\n`,
    );
    execFileSync('tar', ['-czf', site.atDesk(`${name}.tar.gz`), '-C', scratch, 'reknit']);
  }
}
