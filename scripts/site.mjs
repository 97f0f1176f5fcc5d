// Opens a shell beside four empty machines, a to d at 10.0.0.1 to 10.0.0.4, to try docs/operating.md by hand: `node scripts/site.mjs`,
// as root and after a build. It also reads a script from its input. All machines are namespaces, and end with the shell.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { constants, openSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const inCheckout = (path) => fileURLToPath(new URL(`../${path}`, import.meta.url));
const VERBS = { boot: 'boot', shutdown: 'shutDown', unplug: 'powerOff', wipe: 'destroy' };
const USAGE = `machine ${Object.keys(VERBS).join('|')} NAME`;

// The bundle lies as deep in the checkout as its sources, which find their files by relative paths.
const file = inCheckout('tmp/support/machines/site.mjs');
await build({ input: inCheckout('tests/support/machines/site.ts'), platform: 'node', output: { file } });
const site = new (await import(file)).Site();

/** The shell's command `machine` reaches this process through two named pipes. */
async function serveMachineCommand() {
  const [requests, answers] = ['requests', 'answers'].map((name) => `${site.directory}/${name}`);
  execFileSync('mkfifo', ['-m', '600', requests, answers]);
  const script = `#!/bin/sh\necho "$@" > ${requests}\n! grep . ${answers}\n`;
  writeFileSync(site.fileOn('desk', '/usr/local/bin/machine'), script, { mode: 0o755 });
  for await (const line of createInterface(new Socket({ fd: openSync(requests, constants.O_RDWR) }).unref())) {
    const [, verb, name] = /^(\w+) ([a-d])$/.exec(line) ?? [];
    const failure = Object.hasOwn(VERBS, verb) ? await site[VERBS[verb]](name).catch(String) : `usage: ${USAGE}`;
    await writeFile(answers, failure ?? '');
  }
}

try {
  await site.open('a', 'b', 'c', 'd');
  await site.type(`ln -s ${inCheckout('packages/cli/bin/reknit.mjs')} /usr/local/bin/reknit`);
  void serveMachineCommand();
  console.error(`You have reknit, ssh NAME (also as admin@ with sudo), and ${USAGE}. All share /mnt.`);
  const shell = site.attach('bash');
  process.on('SIGINT', () => undefined).on('SIGTERM', () => shell.kill('SIGHUP'));
  process.exitCode = (await once(shell, 'exit'))[0] ?? 1;
} finally {
  await site.close();
}
