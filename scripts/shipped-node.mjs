// Runs a command with the Node.js of the tarball and the image first in PATH. It fetches that binary once. Build first.
// Usage: node scripts/shipped-node.mjs COMMAND [ARGUMENT...]
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fetchNode, NODE_VERSION } from '../packages/operations/dist/install/standalone.js';

/** As root, tests start programs as other users, who may not be able to enter the checkout. */
const parent = process.getuid() === 0 ? '/opt' : fileURLToPath(new URL('../tmp', import.meta.url));
const home = join(parent, `reknit-node-${NODE_VERSION}`);

if (!existsSync(home)) {
  const draft = `${home}.${process.pid}`;
  try {
    await fetchNode({ arch: process.arch, target: draft });
    if (!existsSync(home)) renameSync(draft, home);
  } finally {
    rmSync(draft, { recursive: true, force: true });
  }
}

const [command, ...words] = process.argv.slice(2);
const child = spawn(command, words, {
  stdio: 'inherit',
  env: { ...process.env, PATH: `${home}/bin${delimiter}${process.env.PATH}` },
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
const [code] = await once(child, 'exit');
process.exitCode = code ?? 1;
