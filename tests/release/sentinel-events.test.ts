// Records what Redis Sentinel publishes and which connections it closes, and expects the same of Reknit's sentinel.
import { expect, onTestFinished, test } from 'vitest';
import { connectTo, underReknit, underSentinel } from '../support/sentinel-site.js';

/** The other channels tell how the sentinels vote, and only their leader has them. */
const PATTERNS = ['+switch-master', '[-+][so]down', '+slave', '+slave-reconf-done'];

/** Returns the events of each step with roles in place of ports. `until` has those that end a step. */
async function record(system, until) {
  const subscriber = connectTo(system.sentinel);
  onTestFinished(() => subscriber.disconnect());
  let heard = [];
  // A client that has returned to a server must still be disconnected once the new primary is named.
  const holdOpen = (port, old) => {
    const client = connectTo(port);
    onTestFinished(() => client.disconnect());
    client.once('ready', () =>
      client.once('end', async () => {
        const named = await system.primary().catch(() => undefined);
        if (named > 0 && named !== old) heard.push(`closes the clients of ${port}`);
        else if (named !== undefined) holdOpen(port, old);
      }),
    );
    return client.ping().catch(() => undefined);
  };
  await subscriber.on('pmessage', (_, channel, text) => heard.push(`${channel} ${text}`)).psubscribe(...PATTERNS);
  const steps = {};
  const step = async (name, action) => {
    const old = await system.primary();
    heard = [];
    await action(old);
    const events = async () => {
      const now = await system.primary();
      const roleOf = (port) => (Number(port) === old ? 'OLD' : Number(port) === now ? 'NEW' : 'OTHER');
      const lines = heard.map((line) => line.replaceAll('127.0.0.1', 'IP').replace(/\d{4,}/g, roleOf));
      // Sentinel reconfigures the replicas before it announces the switch, and Reknit after it.
      steps[name] = lines.map((line) => (line.startsWith('+slave-reconf-done') ? line.replace(/ \w+$/, '') : line));
      return steps[name];
    };
    await expect.poll(events, { message: name, interval: 200, timeout: 60_000 }).toEqual(expect.arrayContaining(until[name]));
  };

  await system.settled();
  await step('switchover', async (old) => {
    await Promise.all(system.servers.map((port) => holdOpen(port, old)));
    await system.switchover();
  });
  await system.settled();
  const primary = await system.primary();
  const replica = system.servers.find((port) => port !== primary);
  await step('stop', () => system.stop(replica));
  await step('start', () => system.start(replica));
  await system.settled();
  await step('crash', system.kill);
  // The promoted server closes its clients at about the moment in which it is named, and a killed one always does.
  const isCertain = (name, line) => !line.startsWith('closes') || (name === 'switchover' && !line.endsWith('NEW'));
  return Object.fromEntries(Object.entries(steps).map(([name, lines]) => [name, lines.filter((line) => isCertain(name, line))]));
}

test('the sentinel publishes and closes all that Redis Sentinel does in a switchover, a crash, and the stop and start of a replica', async () => {
  const recorded = await record(await underSentinel(), {
    switchover: ['+switch-master db IP OLD IP NEW', 'closes the clients of OLD', 'closes the clients of OTHER'],
    stop: ['+sdown slave IP:OTHER IP OTHER @ db IP OLD'],
    start: ['-sdown slave IP:OTHER IP OTHER @ db IP OLD'],
    crash: ['+odown master db IP OLD #quorum 1/1', '+sdown slave IP:OLD IP OLD @ db IP NEW'],
  });
  await record(await underReknit(), recorded);
});
