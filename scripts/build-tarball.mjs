// Builds reknit-linux-ARCH.tar.gz, for machines without Node.js: `npm run tarball [-- [--arch x64|arm64] FILE]`. It unpacks to one folder,
// `reknit`, which runs from any place. Node's binary is fetched only now, so that it does not weigh on every `npm ci`.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

/** The targets of the copies, by their sources. */
const COPIES = {
  LICENSE: 'LICENSE',
  'SECURITY.md': 'SECURITY.md',
  'containers/Containerfile': 'containers/Containerfile',
  'containers/chart': 'containers/chart',
  'containers/compose.yaml': 'containers/compose.yaml',
  'dist/package': 'dist/package',
  'packages/cli/deploy': 'deploy',
  'packages/cli/schemas': 'schemas',
};

const COMPLETIONS = { bash: 'reknit.bash', zsh: '_reknit', fish: 'reknit.fish' };

const root = realpathSync(fileURLToPath(new URL('..', import.meta.url)));
const run = (command, ...args) => execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
const { values, positionals } = parseArgs({
  options: { arch: { type: 'string', default: process.arch } },
  allowPositionals: true,
});
const { arch } = values;

async function addProgram(home) {
  run('npm', 'run', '--silent', '--prefix', root, 'prepare');
  for (const [from, to] of Object.entries(COPIES))
    cpSync(join(root, from), join(home, to), { recursive: true, filter: (path) => path !== join(root, 'dist/package/types') });
  const { addRuntime, writeManifest } = await import('../packages/operations/dist/install/standalone.js');
  const { addManual } = await import('../packages/operations/dist/install/manual.js');
  addManual({ root, home });
  writeManifest({ root, home });
  await addRuntime({ root, home, arch });
}

function addCompletions(home) {
  mkdirSync(join(home, 'completion'));
  for (const [shell, file] of Object.entries(COMPLETIONS))
    writeFileSync(join(home, 'completion', file), run(process.execPath, join(root, 'dist/package/main.js'), 'completion', shell));
}

if (process.platform !== 'linux' || !['x64', 'arm64'].includes(arch)) {
  console.error('Build the tarball on Linux, with --arch x64 or --arch arm64.');
  process.exit(2);
}
const output = resolve(positionals[0] ?? join(root, `dist/reknit-linux-${arch}.tar.gz`));
const scratch = mkdtempSync(join(tmpdir(), 'reknit-tarball-'));
try {
  const home = join(scratch, 'reknit');
  await addProgram(home);
  addCompletions(home);
  mkdirSync(dirname(output), { recursive: true });
  // Root unpacks and runs these files, so no other user may own or change them.
  run('tar', '-czf', output, '-C', scratch, '--sort=name', '--owner=0', '--group=0', '--mode=go-w,a+rX', 'reknit');
  console.log(output);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
