// `node relay.mjs PORT URL` passes each request on to the URL.
import { createServer } from 'node:http';

const [port, upstream] = process.argv.slice(2);

createServer(async (_request, response) => {
  try {
    const answer = await fetch(upstream);
    if (!answer.ok) throw new Error(`status ${answer.status}`);
    response.end(await answer.text());
  } catch (error) {
    console.error(`Error: GET ${upstream} failed: ${error.message}`);
    response.writeHead(502).end();
  }
}).listen(Number(port), '127.0.0.1');
