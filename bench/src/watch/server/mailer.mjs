// The worker of the benchmark's server. It has no port, and sends one mail for each order.
import { once } from 'node:events';
import { request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';

const missing = ['REDIS_URL'].filter((name) => process.env[name] === undefined);
if (missing.length > 0) throw new Error(`invalid environment: ${missing} is required`);

const redis = new Redis(process.env.REDIS_URL).on('error', (error) => console.error('redis:', error.message));
console.log('ready for jobs');
for (;;) {
  try {
    const [, order] = await redis.brpop('mails', 0);
    const [response] = await once(request('http://mail.example/send', { method: 'POST' }).end(order), 'response');
    await response.toArray();
    console.log(`sent the confirmation of order ${order}`);
  } catch (error) {
    console.error('job failed:', error.message);
    await sleep(1000);
  }
}
