// A shop that knows nothing of Reknit. It needs PostgreSQL for its orders; it goes on without Redis, which counts requests, and
// without its audit log.
import { appendFile, readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { Redis } from 'ioredis';
import pg from 'pg';

const settings = JSON.parse(await readFile('app.json', 'utf8'));
const report = (error) => console.error(error.message);

const database = new pg.Pool({ connectionString: settings.postgres, connectionTimeoutMillis: 3000, query_timeout: 3000 });
const counters = new Redis(settings.redis, { enableOfflineQueue: false, commandTimeout: 500 });
database.on('error', report);
counters.on('error', report);

async function answer({ method, url }) {
  if (url === '/health') return (await database.query('SELECT true AS healthy')).rows[0];
  if (url === '/orders') return (await database.query('SELECT id FROM orders')).rows.map(({ id }) => id);
  const id = /^\/orders\/(\w+)$/.exec(url)?.[1];
  if (method !== 'PUT' || id === undefined) return undefined;
  await database.query('INSERT INTO orders VALUES ($1) ON CONFLICT DO NOTHING', [id]);
  await appendFile('var/app/audit.log', `${new Date().toISOString()} order ${id}\n`).catch(report);
  return { id, requests: await counters.incr('requests').catch(report) };
}

const server = createServer(async (request, response) => {
  try {
    const body = await answer(request);
    response.writeHead(body === undefined ? 404 : 200).end(JSON.stringify(body));
  } catch (error) {
    report(error);
    response.writeHead(503).end(error.message);
  }
});
server.listen(Number(process.env.PORT), '127.0.0.1');
process.on('SIGTERM', () => server.close(() => process.exit(0)));
