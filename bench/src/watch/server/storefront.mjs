// The app of the benchmark's server. Faults edit this text, so see faults.ts before you change it.
import { rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import pg from 'pg';
import { WebSocketServer } from 'ws';

const database = new pg.Pool().on('error', (error) => console.error('idle database connection lost:', error.message));
const redis = new Redis(process.env.REDIS_URL, { maxRetriesPerRequest: 2 });
redis.on('error', (error) => console.error('redis:', error.message));

const routes = {
  'GET /': async () => {
    await redis.set(`session:${crypto.randomUUID()}`, Date.now(), 'EX', 600);
    return (await database.query('SELECT name, price FROM products ORDER BY price LIMIT 10')).rows;
  },
  'GET /health': () => Promise.all([database.query('SELECT 1'), redis.ping()]).then(() => 'ok'),
  'GET /products': async (id) => {
    const [product] = (await database.query('SELECT * FROM products WHERE id = $1', [decodeURIComponent(id)])).rows;
    if (product === undefined) return undefined;
    const variants = [];
    while (variants.length < product.variants) variants.push({ code: `${id}-${variants.length}`, price: product.price });
    return { title: product.name, variants };
  },
  'POST /orders': async () => {
    const payment = await (await fetch('http://payments.example/charge', { method: 'POST' })).text();
    const [{ id }] = (await database.query('INSERT INTO orders (payment) VALUES ($1) RETURNING id', [payment])).rows;
    await writeFile(`data/receipt-${id}.new`, payment);
    await rename(`data/receipt-${id}.new`, `data/receipt-${id % 10}.txt`);
    await redis.lpush('mails', id);
    return { id };
  },
  'GET /events': () => sleep(25_000, []),
};

const server = createServer(async (request, response) => {
  try {
    const [, section, id] = request.url.split('?')[0].split('/');
    const body = await routes[`${request.method} /${section}`]?.(id);
    response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'application/json' }).end(JSON.stringify(body));
  } catch (error) {
    console.error(`${request.method} ${request.url} failed:`, error);
    response.writeHead(500).end('Internal Server Error');
  }
});
new WebSocketServer({ server, path: '/live' }).on('connection', (socket) => socket.on('error', console.error).send('welcome'));
server.listen(process.env.PORT, '127.0.0.1', () => console.log(`listening on port ${process.env.PORT}`));
