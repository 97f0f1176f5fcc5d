// Node.js ends a session that has more than 5000 unwritten frames.
import { createFramedServer } from '@reknit/grpc/node';
import { expect, test } from 'vitest';
import { atEnd } from '../../../../tests/support/scratch.js';
import { connect } from '../../src/node/connect.js';
import { Connection } from '../../src/node/connection.js';

const BURST = 7000;

/** The server answers /test.Burst/Echo, and keeps /test.Burst/Hold open. */
async function connected() {
  const seen = { echoed: [], held: 0, cancelled: 0, unwrittenResetsMax: 0 };
  const echo = (request, _context, reply) => {
    seen.echoed.push(Buffer.from(request).toString());
    reply.ok(request);
  };
  const hold = (_request, context) => {
    seen.held++;
    context.onCancel(() => seen.cancelled++);
  };
  const server = createFramedServer({
    addresses: ['127.0.0.1:0'],
    services: new Map([
      ['/test.Burst/Echo', { kind: 'unary', handle: echo }],
      ['/test.Burst/Hold', { kind: 'unary', handle: hold }],
    ]),
    http: (_request, respond) => respond({ status: 404, headers: {}, body: '' }),
    receiveBytesMax: 2 ** 20,
  });
  await server.listen();
  atEnd(() => server.close(0));
  const connectCounting = () => {
    const session = connect(server.boundAddresses[0]);
    const request = session.request.bind(session);
    let unwrittenResets = 0;
    session.request = (headers) => {
      const stream = request(headers);
      const close = stream.close.bind(stream);
      stream.close = (code) => {
        seen.unwrittenResetsMax = Math.max(seen.unwrittenResetsMax, ++unwrittenResets);
        stream.prependOnceListener('close', () => unwrittenResets--);
        close(code);
      };
      return stream;
    };
    return session;
  };
  // Client and server share a thread, so a burst would look like silence.
  const connection = new Connection(connectCounting, 60_000, 'keep-sending');
  atEnd(() => connection.close());
  const call = (method, text = '') => {
    const request = { endpoint: server.boundAddresses[0], path: `/test.Burst/${method}`, metadata: {}, timeoutMs: 600_000 };
    let pending!: ReturnType<typeof connection.call>;
    const outcome = new Promise((resolve) => {
      pending = connection.call({ ...request, message: Buffer.from(text) }, resolve);
    });
    return { pending, outcome };
  };
  expect(await call('Echo').outcome).toMatchObject({ kind: 'response' });
  seen.echoed.length = 0;
  const burst = (method) => Array.from({ length: BURST }, (_, at) => call(method, `${at}`));
  return { seen, connection, call, burst };
}

const kindsOf = async (calls) => (await Promise.all(calls.map(({ outcome }) => outcome))).map(({ kind }) => kind);

test('every call of a burst is answered, and the server sees each once', async () => {
  const { seen, burst } = await connected();
  expect(new Set(await kindsOf(burst('Echo')))).toEqual(new Set(['response']));
  expect([seen.echoed.length, new Set(seen.echoed).size]).toEqual([BURST, BURST]);
});

test('a call that is cancelled while it waits for room is never sent', async () => {
  const { seen, burst } = await connected();
  const calls = burst('Echo');
  const [cancelled] = calls.splice(BURST - 2, 1);
  expect(cancelled.pending.cancel('aborted')).toBe('unsent');
  await kindsOf(calls);
  expect(seen.echoed).toHaveLength(BURST - 1);
  expect(seen.echoed).not.toContain(`${BURST - 2}`);
});

test('thousands of unanswered calls delay no other call, and neither does their cancellation', async () => {
  const { seen, call, burst } = await connected();
  const held = burst('Hold');
  await expect.poll(() => seen.held).toBe(BURST);
  // These fill the socket, so that the resets pile up behind them.
  const bystanders = Array.from({ length: 30 }, () => call('Echo', 'x'.repeat(500_000)));
  for (const { pending } of held) expect(pending.cancel('aborted')).toBe('sent');
  expect(new Set(await kindsOf(bystanders))).toEqual(new Set(['response']));
  await expect.poll(() => seen.cancelled).toBe(BURST);
  expect(await call('Echo').outcome).toMatchObject({ kind: 'response' });
  // Too many would end the session only if an answer arrived at that moment, so they are counted.
  expect(seen.unwrittenResetsMax).toBeLessThanOrEqual(1000);
});

test('when the connection closes, the calls that had no room end as unsent', async () => {
  const { seen, connection, burst } = await connected();
  const calls = burst('Hold');
  connection.close();
  const kinds = await kindsOf(calls);
  expect(new Set(kinds.slice(1000))).toEqual(new Set(['unsent']));
  expect(seen.held).toBeLessThanOrEqual(1000);
});
