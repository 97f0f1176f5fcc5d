// A list of notes in Redis.
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { Redis } from 'ioredis';

const redis = new Redis('redis://127.0.0.1:%REDIS%').on('error', ({ message }) => console.error(message));

async function answer(request) {
  if (request.url === '/') return 'release %RELEASE%';
  if (request.method === 'POST') await redis.rpush('notes', await text(request));
  return JSON.stringify(await redis.lrange('notes', 0, -1));
}

const server = createServer((request, response) => {
  answer(request).then(
    (body) => response.end(body),
    ({ message }) => response.writeHead(500).end(message),
  );
}).listen(process.env.PORT, '127.0.0.1');

process.on('SIGTERM', () => server.close(() => process.exit()));
