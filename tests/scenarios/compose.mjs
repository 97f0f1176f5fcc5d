// Runs the services as Compose itself reads them from the file, and empties a volume. tests/long/containers.test.ts starts it.
import assert from 'node:assert/strict';
import { chmodSync, mkdtempSync } from 'node:fs';
import { resolve } from 'node:path';
import { createClient } from '@reknit/client';
import {
  CONTAINERS,
  IMAGE,
  logged,
  openNetwork,
  outputOf,
  publishLate,
  run,
  Sandbox,
  until,
} from '../support/containers/sandbox.mjs';

openNetwork();
const config = await run(`docker-compose -f ${CONTAINERS}/compose.yaml config --format json`, { REKNIT_TOKEN: 'a-token' });
const { services } = JSON.parse(config);
const sandboxes = new Map();

async function upWithNewVolume(name) {
  const { command, environment, volumes, tmpfs, read_only: readOnly, healthcheck } = services[name];
  const volume = mkdtempSync(resolve('volume-'));
  chmodSync(volume, 0o1777);
  const mounts = [{ from: volume, to: volumes[0].target }, ...tmpfs.map((to) => ({ to }))];
  const sandbox = await new Sandbox().open({ hostName: `container-${name}`, mounts, readOnly, env: environment });
  sandboxes.set(name, sandbox);
  publishLate(new Map([...sandboxes].map(([each, { address }]) => [each, [address]])));
  logged(name, sandbox.exec([...IMAGE.entrypoint, ...command]));
  await until(`${name} is healthy`, async () => (await sandbox.exec(healthcheck.test.slice(1)).ended()).code === 0);
}

await Promise.all(Object.keys(services).map(upWithNewVolume));
await createClient({ endpoints: 'b:2379' }).put('order', 'paid');
await sandboxes.get('a').close();
await upWithNewVolume('a');
assert.equal(await createClient({ endpoints: 'a:2379' }).get('order'), 'paid');
const { members } = JSON.parse(await outputOf(sandboxes.get('a').exec(['reknit', 'member', 'list', '--json'])));
assert.deepEqual(members.map(({ name, role }) => `${name} ${role}`).sort(), ['a voter', 'b voter', 'c voter']);
console.log('compose: passed');
process.exit(0);
