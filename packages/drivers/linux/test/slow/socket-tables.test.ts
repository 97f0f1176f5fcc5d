// The bounds of a reading, on a network with more connections than are read.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { SocketTables } from '../../src/network/socket-tables.js';

test('a reading says that it is incomplete beside thousands of connections, and the next one works again', async () => {
  const server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
  const tables = new SocketTables(process.pid);
  const clients: Socket[] = [];
  onTestFinished(() => {
    tables.close();
    for (const each of clients) each.destroy();
    server.close();
  });
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const open = async (): Promise<Socket> => {
    const socket = connect(port, '127.0.0.1');
    await once(socket, 'connect');
    return socket;
  };
  tables.readClosed();
  for (let count = 0; count < 2300; count++) clients.push(await open());

  const crowded = tables.read('ipv4', 'all');
  expect(crowded.isComplete).toBe(false);
  expect(crowded.entries).toContainEqual(expect.objectContaining({ name: port, state: 'listening' }));
  expect(tables.read('ipv4', 'listeners').isComplete).toBe(true);

  await Promise.all(clients.map((each) => once(each.end(), 'close')));
  await expect.poll(() => tables.readClosed().isComplete).toBe(false);
  const laterPorts: (number | undefined)[] = [];
  const hearsOfLaterOne = async (): Promise<boolean> => {
    const client = await open();
    laterPorts.push(client.localPort);
    await once(client.end(), 'close');
    return tables.readClosed().entries.some(({ name, remotePort }) => name === port && laterPorts.includes(remotePort));
  };
  await expect.poll(hearsOfLaterOne).toBe(true);
});
