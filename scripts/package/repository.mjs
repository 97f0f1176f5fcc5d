// `set` writes git's `origin` into package.json as `repository` before npm packs it, and `unset` removes it afterwards. The project
// has no fixed address. An origin that is a local path is not written.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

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
if (url !== undefined) {
  const repository = process.argv[2] === 'set' ? { type: 'git', url } : undefined;
  writeFileSync(MANIFEST, `${JSON.stringify({ ...JSON.parse(readFileSync(MANIFEST, 'utf8')), repository }, undefined, 2)}\n`);
}
