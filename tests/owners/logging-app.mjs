// The programs of logs.test.ts. Each fails in its own way while the file /srv/fault exists.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

const [role, port] = process.argv.slice(2);
const isBroken = () => existsSync('/srv/fault');
const priceOf = (item) => item.price.toFixed(2);

/** @param work throws for a request that fails */
function serve(work, logsRequests) {
  createServer(({ method, url }, response) => {
    try {
      work(url);
    } catch (error) {
      console.error(error.stack);
      response.statusCode = 500;
    }
    if (logsRequests) console.log(JSON.stringify({ level: 30, req: { method, url }, res: { statusCode: response.statusCode } }));
    response.end();
  }).listen(Number(port));
}

async function everySecond(job) {
  for (let number = 1; ; number++, await sleep(1000))
    try {
      await job();
      console.log(`job ${number} done`);
    } catch (error) {
      console.error(error.stack);
    }
}

/** Returns a function that sends its bytes, and waits for the answer. */
function caller(serverPort) {
  const socket = connect(serverPort, '127.0.0.1').resume();
  return (bytes) => socket.write(bytes) && once(socket, 'data');
}

const sell = () => priceOf(isBroken() ? {} : { price: 3 });
const ROLES = {
  silent: () => serve(sell, false),
  logging: () => serve(sell, true),
  // Like Flask, it logs only the requests that fail.
  reporting: () =>
    serve((url) => {
      if (isBroken()) console.error(`ERROR in app: Exception on ${url} [GET]`);
      sell();
    }, false),
  harmless: () =>
    serve((url) => {
      if (isBroken()) console.error(new Error('the collector has refused our spans').stack);
      if (url.endsWith('.php')) decodeURIComponent('%');
    }, true),
  failing: () => everySecond(sell),
  // Its queue is never empty before the fault, so it has never been seen to wait.
  idle: () => {
    const call = caller(6379);
    return everySecond(() => call(isBroken() ? 'BLPOP jobs 0\r\n' : 'PING\r\n'));
  },
  // It asks a server that stops answering, and answers at last.
  calling: () => everySecond(() => fetch(`http://127.0.0.1:${port}/`).then((answer) => answer.text())),
  hanging: () =>
    createServer(async (_, response) => {
      while (isBroken()) await sleep(500);
      response.end();
    }).listen(Number(port)),
  users: () =>
    setInterval(() => {
      for (const each of port.split(',')) {
        const paths = [`/reset/sesame/${Date.now()}?code=abracadabra`, ...(isBroken() ? [`/x${Date.now() % 7}.php`] : [])];
        for (const path of paths)
          fetch(`http://127.0.0.1:${each}${path}`, { headers: { connection: 'close' } })
            .then((answer) => answer.text())
            .catch(() => undefined);
      }
    }, 1000),
  // It takes all connections of a server while the fault lasts.
  greedy: async () => {
    for (const held = []; ; await sleep(100))
      if (!isBroken()) for (const socket of held.splice(0)) socket.destroy();
      else if (held.filter(({ destroyed }) => !destroyed).length < 20) {
        const socket = connect(Number(port), '127.0.0.1').resume();
        socket.on('error', () => undefined).write('GET / HTTP/1.1\r\n');
        held.push(socket);
      }
  },
};
await ROLES[role]();
