// These tests cover Unix sockets, the limits on HTTP/2 connections, and the counters.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { scratchDirectory } from '../../../../tests/support/scratch.js';
import { ErrorCode, FrameType } from '../src/framed/protocol.js';
import { type Method, Status } from '../src/index.js';
import type { FramedServerOptions } from '../src/node/index.js';
import { frame, newPeer, PATH, PREFACE, request, settings } from './framed-peer.js';
import { echo, failureOf, type Harness, newClient, prefixed, rawCallOn, serve, unary } from './support.js';

async function started(method: Method, options: Partial<FramedServerOptions>): Promise<Harness> {
  const harness = await serve({ [PATH]: method }, options);
  onTestFinished(() => harness.stop());
  return harness;
}

function socketPath(): string {
  const directory = scratchDirectory();
  return join(directory, 's');
}

function sessionTo(address: string): ClientHttp2Session {
  const session = connectHttp2(`http://${address}`).on('error', () => undefined);
  onTestFinished(() => session.destroy());
  return session;
}

test('a Unix socket serves calls, replaces the file of a killed process, and is removed at the end', async () => {
  const path = socketPath();
  const dies = "net.createServer().listen(process.argv[1], () => process.kill(process.pid, 'SIGKILL'))";
  spawnSync(process.execPath, ['-e', dies, path]);
  expect(existsSync(path)).toBe(true);
  const peer: Method = { kind: 'unary', handle: (_request, context, reply) => reply.ok(Buffer.from(context.peer)) };
  const { client, stop } = await serve({ [PATH]: peer }, { addresses: [`unix:${path}`] });
  expect(String(await unary(client, PATH, ''))).toBe('unix:1');
  const second = newClient(`unix:${path}`);
  expect(String(await unary(second, PATH, ''))).toBe('unix:2');
  second.close();
  await stop();
  expect(existsSync(path)).toBe(false);
});

test('a path is refused if a server or another file has it, if its directory is missing, or if it is too long', async () => {
  const listen = (path: string): Promise<Harness> => started(echo, { addresses: [`unix:${path}`] });
  const [taken, file] = [socketPath(), socketPath()];
  const { client } = await listen(taken);
  await expect(listen(taken)).rejects.toThrow('is already in use');
  expect(String(await unary(client, PATH, 'still here'))).toBe('still here');
  writeFileSync(file, 'data');
  await expect(listen(file)).rejects.toThrow('is already in use');
  expect(readFileSync(file, 'utf8')).toBe('data');
  await expect(listen(join(socketPath(), 'below'))).rejects.toThrow('needs a directory that exists');
  await expect(listen(socketPath() + 'x'.repeat(110))).rejects.toThrow('is too long');
});

test('the limit on streams is announced', async () => {
  const session = sessionTo((await started(echo, { streamsMax: 2 })).address);
  expect((await once(session, 'remoteSettings'))[0].maxConcurrentStreams).toBe(2);
});

test('a stream beyond the limit is refused, and one that has ended frees its place', () => {
  const peer = newPeer({ kind: 'unary', handle: () => undefined }, undefined, undefined, undefined, 2);
  const cancel = frame(FrameType.rstStream, 0, 1, [0, 0, 0, 8]);
  peer.send(PREFACE, settings(), request(1, ''), request(3, ''), request(5, ''), cancel, request(7, ''));
  const resets = peer.frames().filter(({ type }) => type === FrameType.rstStream);
  expect(resets.map(({ stream, payload }) => [stream, payload.readUInt32BE(0)])).toEqual([[5, ErrorCode.refusedStream]]);
});

test('a client that pings too often is sent away, unless calls are answered in between', async () => {
  const session = sessionTo((await started(echo, { keepAlive: { minTime: 3_600_000 } })).address);
  const goaway = once(session, 'goaway');
  const ping = (): Promise<Error | null> => new Promise((resolve) => session.ping(resolve));
  for (let count = 0; count < 6; count++) {
    await rawCallOn(session, { path: PATH, chunks: [prefixed('')] });
    expect(await ping()).toBeNull();
  }
  for (let count = 0; count < 3; count++) await ping();
  const [code, , reason] = await goaway;
  expect([code, String(reason)]).toEqual([ErrorCode.enhanceYourCalm, 'too_many_pings']);
});

test('a silent client is pinged again and again while it answers', async () => {
  const session = sessionTo((await started(echo, { keepAlive: { interval: 10, timeout: 200 } })).address);
  await once(session, 'ping');
  await once(session, 'ping');
  expect((await rawCallOn(session, { path: PATH, chunks: [prefixed('')] })).status).toBe('0');
});

test('a client that does not answer a ping is disconnected', async () => {
  const { address } = await started(echo, { keepAlive: { interval: 10, timeout: 10 } });
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1').resume();
  socket.write(Buffer.concat([PREFACE, settings()]));
  await expect(once(socket, 'close')).resolves.toEqual([false]);
});

test('calls are counted by method and code, and timed on request', async () => {
  const method: Method = {
    kind: 'unary',
    handle: (message, _context, reply) =>
      message.length === 0 ? reply.fail({ code: Status.notFound, message: 'no' }) : reply.ok(message, [message]),
  };
  const { client, server } = await started(method, { measureHandling: true });
  await unary(client, PATH, 'abc');
  await failureOf(unary(client, PATH, ''));
  const [counters] = server.methodCounters();
  expect(counters).toMatchObject({
    service: 'test.Service',
    method: 'Call',
    type: 'unary',
    started: 2,
    messagesReceived: 2,
    messagesSent: 1,
    bytesReceived: 3,
    bytesSent: 6,
  });
  expect(counters!.handled.flatMap((count, code) => (count === 0 ? [] : [[code, count]]))).toEqual([
    [Status.ok, 1],
    [Status.notFound, 1],
  ]);
  expect(counters!.handling!.counts.reduce((sum, count) => sum + count)).toBe(2);
  expect((await started(method, {})).server.methodCounters()[0]!.handling).toBeUndefined();
});
