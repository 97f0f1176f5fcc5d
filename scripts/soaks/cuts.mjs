// Drops every packet between three real members, and times the first writes after the cut has healed.
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { CheckedWriter, Members, reknitNode } from '@reknit/drill/kit';
import { enterOwnNetwork, RoutedNetwork } from '@reknit/drill/rig';
import { createClient } from 'reknit';
import { choice, listOf, PROTOCOLS, text, whole } from '../runner/options.mjs';

/** This is the resolution of the measurement. */
const WRITE_EVERY_MS = 50;
const WRITE_TIMEOUT_MS = 3000;
const SETTLE_MS = 2000;
/** TCP retransmits at least every two minutes. */
const GIVE_UP_AFTER_MS = 150_000;

const LAUNCHER = fileURLToPath(new URL('../../packages/cli/bin/reknit.mjs', import.meta.url));

export const options = {
  seconds: listOf(whole('the lengths of the cuts'), { fallback: [4, 14, 30] }),
  protocol: choice('the protocol', PROTOCOLS, { fallback: 'raft' }),
  within: whole('the longest time in ms from the healing to a write at every member', { fallback: 1000 }),
  launcher: text('FILE', 'the packages/cli/bin/reknit.mjs of another build, for the members'),
};

export const usage = {
  notes: `Each length is tried between the members, and then with the client cut off too.
It fails if a write comes too late, or is applied twice. It needs network namespaces.`,
};

async function round(network, { writer, clients }, { number, seconds: lengths, within }) {
  const seconds = lengths[Math.floor((number - 1) / 2) % lengths.length];
  const withClient = number % 2 === 0;
  await sleep(SETTLE_MS);
  const hosts = network.hosts.slice(withClient ? 0 : 1);
  const heal = network.drop(hosts, hosts);
  await sleep(seconds * 1000);
  heal();
  const healedAt = performance.now();
  const times = await Promise.all(clients.map((client) => writer.timeToWrite(healedAt, GIVE_UP_AFTER_MS, [client])));
  const took = Math.round(Math.max(...times));
  return {
    line: `${withClient ? 'members and client' : 'members'} cut for ${seconds} s: waited ${took} ms for a write at every member`,
    objections: took <= within ? [] : [`no write at some member for ${took} ms after the cut had healed`],
  };
}

async function countRepeated(client) {
  const { kvs } = await client.kv.range({ key: 'cuts/', prefix: true }, { timeoutMs: GIVE_UP_AFTER_MS });
  const repeated = kvs.filter(({ version }) => version > 1).length;
  return {
    objections: repeated === 0 ? [] : [`${repeated} writes were applied more than once`],
    figures: { applied: kvs.length, repeated },
  };
}

async function open(values) {
  await enterOwnNetwork();
  const network = await RoutedNetwork.create(3);
  const flags = { protocol: values.protocol, insecure: true, 'initial-cluster-token': 'cuts' };
  const cluster = await Members.plan(3, {
    command: reknitNode(values.launcher ?? LAUNCHER),
    flags,
    hosts: network.hosts.slice(1),
  });
  await cluster.start();
  const clients = cluster.endpoints.map((endpoints) => createClient({ endpoints, timeoutMs: WRITE_TIMEOUT_MS }));
  const connect = (client) => ({ write: (id) => client.put(`cuts/${id}`, '') });
  const writer = new CheckedWriter({ targets: clients, connect, pauseMs: WRITE_EVERY_MS, loop: 'open' }).start();
  return {
    round: ({ number }) => round(network, { writer, clients }, { ...values, number }),
    conclude: () => countRepeated(clients[0]),
    close: async () => {
      await writer.stop();
      for (const client of clients) client.close();
      await cluster.close();
    },
  };
}

export const plan = (values) => ({ rounds: 2 * values.seconds.length, open: () => open(values) });
