import { setTimeout as sleep } from 'node:timers/promises';
import { createSentinel } from 'redis';

const [port, password] = process.argv.slice(2);
const report = (error) => console.error(error.message);
const options = { name: 'db', sentinelRootNodes: [{ host: '127.0.0.1', port: Number(port) }], nodeClientOptions: { password } };
const open = (more) =>
  createSentinel({ ...options, ...more })
    .on('error', report)
    .connect();

// The subscriber sends no command, so only an event can tell it of a new primary.
const [writer, reader, subscriber] = await Promise.all([open(), open({ replicaPoolSize: 1 }), open()]);
await subscriber.subscribe('news', (text) => console.log(`heard ${text}`));
for (let last; ; await sleep(100)) {
  await writer.incr('node-redis').catch(report);
  const news = await reader.get('news').catch(report);
  if (news !== last) console.log(`read ${news}`);
  last = news;
}
