// A relay on the loopback that stands for a slow link to a server. All connections share its rate, and what waits fills the
// buffers of the sockets, as it does before a real link.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';

const TICK_MS = 50;

export interface SlowLink {
  readonly port: number;
  /** The rate from the server to its clients. At zero nothing passes in either direction, and no connection is closed. */
  bitsPerSecond: number;
}

/** It lasts until the end of the test. */
export async function slowLinkTo(port: number, bitsPerSecond: number): Promise<SlowLink> {
  const pairs = new Set<{ readonly client: Socket; readonly server: Socket }>();
  const relay = createServer((client) => {
    const pair = { client, server: connect(port, '127.0.0.1') };
    pairs.add(pair);
    const close = (): void => {
      if (link.bitsPerSecond === 0) return;
      pairs.delete(pair);
      for (const socket of [client, pair.server]) socket.end();
    };
    for (const socket of [client, pair.server]) socket.on('error', close).on('close', close).on('readable', pass);
  });
  await once(relay.listen(0, '127.0.0.1'), 'listening');
  const link = { port: (relay.address() as AddressInfo).port, bitsPerSecond };
  const spent = new Map<Socket, number>();
  const carry = (from: Socket, to: Socket, bytesMax: number): void => {
    const bytes = Math.min(from.readableLength, Math.floor(bytesMax) - (spent.get(from) ?? 0));
    const chunk: Buffer | null = from.read(Math.max(0, bytes));
    if (chunk === null) return;
    spent.set(from, (spent.get(from) ?? 0) + chunk.length);
    to.write(chunk);
  };
  function pass(): void {
    const share = (link.bitsPerSecond / 8 / Math.max(1, pairs.size)) * (TICK_MS / 1000);
    for (const { client, server } of pairs) {
      carry(client, server, share);
      carry(server, client, share);
    }
  }
  const ticks = setInterval(() => {
    spent.clear();
    pass();
  }, TICK_MS);
  onTestFinished(() => {
    clearInterval(ticks);
    relay.close();
    for (const { client, server } of pairs) for (const socket of [client, server]) socket.destroy();
  });
  return link;
}
