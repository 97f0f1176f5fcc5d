// Runs the Compose file and the chart on the tarball, without a container engine or a kubelet; see tests/support/containers. Each
// scenario is process 1 of its own namespaces, so it reaches no other network and leaves no process behind.
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { registryEnvironment } from '../support/environment.js';
import { useBenchForEach } from '../support/reknit-command.js';
import { scratchDirectory } from '../support/scratch.js';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const NAMESPACES = ['--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
const WITHIN_MS = 1_800_000;
const tarball = `${scratchDirectory()}/reknit.tar.gz`;
const bench = useBenchForEach();

beforeAll(() => {
  execFileSync(process.execPath, [`${ROOT}/scripts/build-tarball.mjs`, tarball], { env: registryEnvironment() });
}, WITHIN_MS);

async function expectToPass(scenario: string): Promise<void> {
  mkdirSync(bench.path('opt'));
  execFileSync('tar', ['-xzf', tarball, '-C', bench.path('opt')]);
  const script = `${ROOT}/tests/scenarios/${scenario}.mjs`;
  const { code, output, errors } = await bench.startProgram('unshare', ...NAMESPACES, process.execPath, script).ended();
  const logs = readdirSync(bench.directory).filter((name) => name.endsWith('.log'));
  expect(code, [output, errors, ...logs.flatMap((name) => [name, ...bench.lines(name).slice(-15)])].join('\n')).toBe(0);
  console.log(output);
}

test('the members of the Compose file begin, and one returns with a new volume', () => expectToPass('compose'), WITHIN_MS);

test(
  'the chart keeps every write through an upgrade, new volumes, damage, a lost zone, scaling and disasters',
  () => expectToPass('chart'),
  WITHIN_MS,
);
