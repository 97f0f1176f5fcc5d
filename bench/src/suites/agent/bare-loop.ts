// Requests each URL among its arguments once a second, over a new connection as a probe does. A failed request ends it.
import { get } from 'node:http';

setInterval(() => {
  for (const url of process.argv.slice(2)) get(url, { agent: false }, (response) => response.resume());
}, 1000);
