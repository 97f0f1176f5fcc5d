// What the driver of PostgreSQL says of data on which somebody else has started a server.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { call, eventually, useServers } from '../support/postgres-servers.js';

const [a] = (await useServers()).instances;
const isMarked = async () => (await a.observe()).hasOutsideWrites === true;

/** Runs the program of Reknit's last server with the standalone settings, and stops it again. */
async function runByHand(): Promise<void> {
  const [program = ''] = readFileSync(`${a.data}/postmaster.opts`, 'utf8').split(' "');
  a.spawn([program, '-D', a.data, '-k', '', '-c', `config_file=${a.data}.reknit/standalone/postgresql.conf`]);
  await eventually(() => readFileSync(`${a.data}/postmaster.pid`, 'utf8')).toMatch(/^(ready|standby)/m);
  await a.stop();
}

test('a primary that somebody else has started is marked through restarts, until it is promoted', async () => {
  await a.driver.initialize(call);
  await a.start();
  await a.promote();
  await a.stop();
  expect(await isMarked()).toBe(false);
  await runByHand();
  expect(await isMarked()).toBe(true);
  await a.start();
  await a.stop();
  await a.start();
  expect(await isMarked()).toBe(true);
  await a.promote();
  await a.stop();
  expect(await isMarked()).toBe(false);
});

test('a standby that somebody else has started is not marked', async () => {
  await a.start();
  await a.stop();
  await runByHand();
  expect(await isMarked()).toBe(false);
});
