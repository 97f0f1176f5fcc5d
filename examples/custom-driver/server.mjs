// A key-value server that keeps every old version until it is told to compact. It knows nothing of Reknit.
import { createServer } from 'node:http';

let log = [];

createServer(async (request, response) => {
  const { method, url } = request;
  if (method === 'PUT') log.push([url, Buffer.concat(await request.toArray())]);
  if (method === 'POST' && url === '/compact') log = [...new Map(log)];
  const latest = new Map(log);
  response.end(url === '/stats' ? JSON.stringify({ pid: process.pid, garbage: log.length - latest.size }) : latest.get(url));
}).listen(Number(process.env.PORT), '127.0.0.1');
