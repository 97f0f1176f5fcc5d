// This server answers with the number of requests for the same path, which shows that nobody has asked less often than declared.
import { createServer } from 'node:http';

const counts = new Map<string | undefined, number>();

createServer(({ url }, response) => {
  counts.set(url, (counts.get(url) ?? 0) + 1);
  response.end(`${counts.get(url)}`);
}).listen(Number(process.env.PORT), '127.0.0.1');
