import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { defaultStopTimeoutS } from '../src/daemon-settings.js';

test.each([
  ['its file', [], '{ "default-stop-timeout": 45 }', 45],
  ['its file, also if that is 0', [], '{ "default-stop-timeout": 0 }', 0],
  ['a flag', ['--default-stop-timeout', '20'], '{}', 20],
  ['a flag with =', ['--default-stop-timeout=21'], '{}', 21],
  ["Docker's default if its file is damaged", [], '{ "default-stop', 10],
])("the daemon's stop timeout comes from %s", async (_, flags, settings, seconds) => {
  const directory = mkdtempSync(join(tmpdir(), 'reknit-'));
  const daemon = spawn('sh', ['-c', 'echo; read line', 'dockerd', '--config-file', join(directory, 'daemon.json'), ...flags]);
  onTestFinished(() => {
    daemon.kill();
    rmSync(directory, { recursive: true });
  });
  await once(daemon.stdout, 'data');
  writeFileSync(join(directory, 'docker.pid'), `${daemon.pid}`);
  writeFileSync(join(directory, 'daemon.json'), settings);
  expect(defaultStopTimeoutS({ DOCKER_HOST: `unix://${directory}/docker.sock` })).toBe(seconds);
});
