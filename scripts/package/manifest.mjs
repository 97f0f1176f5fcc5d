// `set` writes two fields into package.json before npm packs it, and `unset` removes them afterwards:
// - `repository` is git's `origin`, because the project has no fixed address. An origin that is a local path is not written.
// - `exports` would make `import 'reknit'` inside a checkout load the package's build instead of packages/cli.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { EXPORTS } from './entry-points.mjs';

const MANIFEST = new URL('../../package.json', import.meta.url);

function publicUrl(origin) {
  // git's short form for ssh is USER@HOST:PATH.
  const text = origin.replace(/^([\w.-]+@[\w.-]+):\/?/, 'ssh://$1/');
  if (!/^(https|ssh):\/\//.test(text) || !URL.canParse(text)) return undefined;
  const { protocol, username, host, pathname } = new URL(text);
  // The user name of an https URL may be an access token, so only that of ssh is kept.
  return `git+${protocol}//${protocol === 'ssh:' && username !== '' ? `${username}@` : ''}${host}${pathname}`;
}

const origin = spawnSync('git', ['config', 'remote.origin.url'], { cwd: new URL('.', MANIFEST), encoding: 'utf8' }).stdout;
const url = publicUrl(origin?.trim() ?? '');
const isSet = process.argv[2] === 'set';
const fields = {
  repository: isSet && url !== undefined ? { type: 'git', url } : undefined,
  exports: isSet ? EXPORTS : undefined,
};
writeFileSync(MANIFEST, `${JSON.stringify({ ...JSON.parse(readFileSync(MANIFEST, 'utf8')), ...fields }, undefined, 2)}\n`);
