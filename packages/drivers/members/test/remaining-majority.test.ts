// What the driver says about a restart that would cost the majority. The members are gRPC servers that the test scripts.
import { createClient } from '@reknit/client';
import {
  createMember,
  createMemberListResponse,
  createStatusResponse,
  encodeMemberListResponse,
  encodeStatusResponse,
} from '@reknit/etcd-api';
import { expect, it, onTestFinished } from 'vitest';
import { deadEndpoint, startMember } from '../../../client/test/support.js';
import { lackWithout } from '../src/node/remaining-majority.js';

const NAMES = ['n1', 'n2', 'n3'];
const peerUrl = (name: string): string => `http://${name}:2380`;

it.each([
  { unpublished: 'nobody', declared: NAMES, silent: 'n2' },
  { unpublished: 'n1', declared: NAMES, silent: 'n2' },
  { unpublished: 'n2', declared: NAMES, silent: 'n2' },
  { unpublished: 'n2', declared: ['n1', 'n3'], silent: 'http://n2:2380' },
])(
  'names $silent as the lost member while $unpublished has not published its name',
  async ({ unpublished, declared, silent }) => {
    const dead = await deadEndpoint();
    const listed = (name: string) => ({ name, clientURLs: [`http://${name === 'n2' ? dead : living.endpoint}`] });
    const living = await startMember({
      '/etcdserverpb.Cluster/MemberList': (_request, _context, reply) => {
        const members = NAMES.map((name) =>
          createMember({ peerURLs: [peerUrl(name)], ...(name !== unpublished && listed(name)) }),
        );
        reply.ok(encodeMemberListResponse(createMemberListResponse({ members })));
      },
      '/etcdserverpb.Maintenance/Status': (_request, _context, reply) =>
        reply.ok(encodeStatusResponse(createStatusResponse({ leader: 1n }))),
    });
    onTestFinished(() => living.stop());
    const args = [`--initial-cluster=${declared.map((name) => `${name}=${peerUrl(name)}`).join()}`];
    const n1 = { name: 'n1', clientUrl: `http://${living.endpoint}`, dataDir: '', args };
    await using client = createClient({ endpoints: [n1.clientUrl] });
    expect(await lackWithout(client, n1)).toBe(`would leave 1 of 3, no majority: ${silent} does not answer`);
  },
);
