// `node db.mjs PORT` answers each request from a file.
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';

createServer(async (_request, response) => {
  try {
    response.end(await readFile('orders.txt'));
  } catch (error) {
    console.error(String(error));
    response.writeHead(500).end();
  }
}).listen(Number(process.argv[2]), '127.0.0.1');
