// The last resort of a cluster, as a driver sees it through: what is offered, what is refused, and one order that takes effect once.
import { renameSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import type { Order } from '@reknit/model';
import { createNodeRuntime } from '@reknit/runtime/node';
import { beforeEach, describe, expect, it } from 'vitest';
import { listenOnLoopback } from '../../../../tests/support/listen.js';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { httpAsk } from '../../linux/src/probes/http-request.js';
import { ORDER } from '../../programs/test/support/driver-bench.js';
import type { MemberAddress } from '../src/node/clients.js';
import { type Holdings, UnsafeRecovery } from '../src/node/unsafe-recovery.js';

const { disk } = createNodeRuntime({ log: { log: () => undefined } });
const MEMBERS = ['n1', 'n2', 'n3'].map((name) => ({ id: `id-${name}`, name, role: 'voter' }));

const holdings = (name: string, more: Partial<Holdings> = {}): Holdings => ({
  name,
  id: `id-${name}`,
  branch: 'b',
  hasQuorum: false,
  members: MEMBERS,
  fingerprint: `state of ${name}`,
  ...more,
});

let scratch: string;
/** Orders that members were given. */
let given: string[] = [];
beforeEach(() => {
  scratch = scratchDirectory();
  given = [];
});

/** @param report undefined: it lives, with an empty directory */
async function member(name: string, report: Holdings | undefined, answer = 202): Promise<MemberAddress> {
  const server = http.createServer((request, response) => {
    if (request.method === 'GET') {
      response.statusCode = report === undefined ? 503 : 200;
      return void response.end(JSON.stringify(report ?? { error: 'the cluster has not begun' }));
    }
    request.on('data', (chunk: Buffer) => given.push(chunk.toString()));
    request.on('end', () => {
      response.statusCode = answer;
      response.end('{}');
    });
  });
  return { name, clientUrl: `http://127.0.0.1:${await listenOnLoopback(server)}` };
}

const GONE: MemberAddress = { name: 'n3', clientUrl: 'http://127.0.0.1:1' };

/** The first of them by name holds most. */
const recoveryOf = (members: readonly MemberAddress[]): UnsafeRecovery =>
  new UnsafeRecovery({
    ask: httpAsk,
    disk,
    members,
    resort: {
      choose: ([first]) => (first === undefined ? undefined : { survivor: first, losses: ['default: kept up to entry 7'] }),
      prove: ({ fingerprint }) => `proof of ${fingerprint}`,
    },
  });

const acting = (place: MemberAddress) => ({ ...place, dataDir: scratch, args: [] });

describe('what going on alone would come to', () => {
  it('names who is given up, what may be lost, and what everybody else had to say', async () => {
    const n1 = await member('n1', holdings('n1'));
    const n2 = await member('n2', undefined);
    expect(await recoveryOf([n1, n2, GONE]).foresee(acting(n1))).toEqual({
      kind: 'possible',
      blastRadius: expect.stringMatching(/^n1 continues as the only voter; n2, n3 are removed permanently/),
      expectedLoss: 'default: kept up to entry 7; n2: it holds no data of a cluster; n3: nobody listens there',
      grounds: 'state of n1',
    });
  });

  it.each([
    ['a leader that a majority confirms', [holdings('n1'), holdings('n2', { hasQuorum: true })]],
    ['which is a majority: repair the network between them', [holdings('n1'), holdings('n2')]],
  ])('is refused where there is %s', async (reason, reports) => {
    const members = await Promise.all(reports.map((report) => member(report.name, report)));
    const foresight = await recoveryOf([...members, GONE]).foresee(acting(members[0]!));
    expect(foresight).toEqual({ kind: 'refused', reason: expect.stringContaining(reason) });
  });

  it('is refused to all survivors but the one that holds most', async () => {
    const five = [...MEMBERS, ...['n4', 'n5'].map((name) => ({ id: `id-${name}`, name, role: 'voter' }))];
    const [n1, n2] = await Promise.all(['n1', 'n2'].map((name) => member(name, holdings(name, { members: five }))));
    const recovery = recoveryOf([n1!, n2!, GONE]);
    expect(await recovery.foresee(acting(n1!))).toMatchObject({ kind: 'possible' });
    expect(await recovery.foresee(acting(n2!))).toEqual({ kind: 'refused', reason: expect.stringMatching(/^n1 holds/) });
  });
});

describe('the order to go on alone', () => {
  const order = (grounds: string): Order => ({ ...ORDER, step: 1, attempt: 2, expiresAt: 9, grounds });

  it('names the state that was approved and all others; once taken, it is done when the member has ended, and not given again', async () => {
    const n1 = await member('n1', holdings('n1'));
    const recovery = recoveryOf([n1, GONE]);
    expect(await recovery.carryOut(acting(n1), order('state of n1'), false)).toMatchObject({ kind: 'unknown' });
    expect(given.map((text) => JSON.parse(text))).toEqual([
      { fingerprint: 'state of n1', abandon: ['id-n2', 'id-n3'], expiresAt: 9, proof: 'proof of state of n1' },
    ]);
    const note = `${scratch}/unsafe-recovery.json`;
    writeFileSync(note, JSON.stringify({ fingerprint: 'state of n1' }));
    expect(await recovery.carryOut(acting(n1), order('state of n1'), false)).toMatchObject({ kind: 'unknown' });
    expect(await recovery.carryOut(acting(n1), order('state of n1'), true)).toMatchObject({ kind: 'done' });
    renameSync(note, `${note}.done`);
    expect(await recovery.carryOut(acting(n1), order('state of n1'), false)).toMatchObject({ kind: 'done' });
    expect(given).toHaveLength(1);
  });

  it('is not given where the member holds something else by now, whatever was carried out there once', async () => {
    const n1 = await member('n1', holdings('n1'));
    writeFileSync(`${scratch}/unsafe-recovery.json.done`, JSON.stringify({ fingerprint: 'state of old' }));
    const outcome = await recoveryOf([n1, GONE]).carryOut(acting(n1), order('state before'), false);
    expect(outcome).toMatchObject({ kind: 'not-here', detail: expect.stringContaining('review the loss again') });
    expect(given).toEqual([]);
  });

  it('that the member refuses is not given again', async () => {
    const n1 = await member('n1', holdings('n1'), 409);
    expect(await recoveryOf([n1, GONE]).carryOut(acting(n1), order('state of n1'), false)).toMatchObject({ kind: 'not-here' });
  });
});
