// What an agent does to an etcd that only holds its records. Both servers are scripted, and count the calls that they get.

import { createNodePlatform } from '@reknit/members';
import { createInstruments } from '@reknit/programs';
import { createNodeRuntime } from '@reknit/runtime/node';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { answersRange, RANGE, startMember } from '../../../client/test/support.js';
import { createAgentDriver } from '../../../host/src/agent/agent-driver.js';
import { createFencingWatchdog } from '../../../host/src/agent/fencing-watchdog.js';
import { agentConfigOf } from '../../src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, planLayout } from '../../src/cluster/layout/layout.js';

const COMPACT = '/etcdserverpb.KV/Compact';

const startServer = () =>
  startMember({ [RANGE]: answersRange, [COMPACT]: (_request, _context, reply) => reply.ok(new Uint8Array()) });

test('the repair of a full disk compacts the members, and never the external etcd, even if no member answers', async () => {
  const dataDir = scratchDirectory();
  const [member, etcd] = [await startServer(), await startServer()];
  const clientPort = Number(member.endpoint.split(':')[1]);
  const layout = planLayout({ ...LAYOUT_DEFAULTS, nodes: 1, clientPort, store: `http://${etcd.endpoint}` }, 'cluster');
  const config = agentConfigOf(dataDir, layout, {});
  const runtime = createNodeRuntime({ log: { log: () => undefined } });
  const machine = { instruments: createInstruments(runtime.log), nodes: createNodePlatform(), createFencingWatchdog };
  const platform = { ...machine, runtime, hostName: 'a', secret: Buffer.alloc(32) };
  const { driver, end } = await createAgentDriver({ config, components: config.components ?? [] }, platform, () => undefined);
  onTestFinished(async () => {
    await end();
    await Promise.all([member.stop(), etcd.stop()]);
  });
  const compact = () =>
    driver.act?.('n1', 'compact', { incident: 'n1-full', step: 0, attempt: 1, expiresAt: Date.now() + 600_000 });
  expect(config.store?.endpoints).toEqual([`http://${etcd.endpoint}`]);
  expect(await compact()).toMatchObject({ kind: 'done' });
  await member.stop();
  expect(await compact()).toMatchObject({ kind: 'retry' });
  expect([member.seen(COMPACT), etcd.seen(COMPACT)]).toEqual([1, 0]);
});
