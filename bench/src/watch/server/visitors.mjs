// The clients of the benchmark's server: customers, open browser tabs, and a scanner.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { createSecureContext } from 'node:tls';
import { WebSocket } from 'ws';

const HOST = 'shop.example';
const TLS = { secureContext: createSecureContext({ ca: readFileSync('/etc/ssl/shop/ca.pem') }) };
const PATIENCE_MS = 10_000;

/** Each # is a product's number. */
const VISITS = ['/', '/static/shop.css', '/products/#', '/search?q=#', '/orders', '/', '/products/#', '/static/shop.css'];
/** The last three get a 500, as they always would have. */
const SCANS = [
  '/.env',
  '/wp-login.php',
  '/.git/config',
  '/admin/#',
  '/static/#.bak',
  '/products/x#',
  '/products/%c0#',
  '/products/#.php',
];

/** Returns the status, or the code of the error. */
async function ask(path, patienceMs = PATIENCE_MS) {
  const options = { ...TLS, agent: false, method: path === '/orders' ? 'POST' : 'GET', signal: AbortSignal.timeout(patienceMs) };
  try {
    const [response] = await once(request(`https://${HOST}${path.replace('#', randomInt(1, 501))}`, options).end(), 'response');
    await response.toArray();
    return response.statusCode;
  } catch (error) {
    return error.code;
  }
}

let traffic = {};
let hasStarted = false;

/** Calls `act` at random times, at the rate that this field of the traffic has. */
async function repeat(field, act) {
  for (let count = 0; ;) {
    const perSecond = traffic[field] ?? 0;
    await sleep(((0.5 + Math.random()) * 1000) / (perSecond || 1));
    if (perSecond > 0) void act(count++);
  }
}

/** The server answers after 25 s. Some tabs are closed before that. */
async function poll() {
  for (;;) {
    if (traffic.hasOpenTabs) await ask('/events', randomInt(15_000, 60_000));
    await sleep(1000);
  }
}

async function listen() {
  for (;;) {
    if (traffic.hasOpenTabs) await once(new WebSocket(`wss://${HOST}/live`, TLS), 'close').catch(() => undefined);
    await sleep(1000);
  }
}

/** It sends nothing, or half a request, and waits. */
function openHalf(count) {
  const socket = connect(count % 2 === 0 ? 443 : 80, HOST).on('error', () => undefined);
  if (count % 4 === 1) socket.write('GET / HTTP/1.1\r\nHost: ');
  socket.setTimeout(45_000, () => socket.destroy());
}

export function setTraffic(next, tell) {
  traffic = next;
  if (hasStarted) return;
  hasStarted = true;
  void repeat('visitsPerSecond', async (count) => {
    const path = VISITS[count % VISITS.length];
    tell({ path, answer: await ask(path) });
  });
  void repeat('scansPerSecond', (count) => (count % 5 === 4 ? openHalf((count - 4) / 5) : ask(SCANS[count % SCANS.length])));
  for (let tab = 0; tab < 10; tab++) void Promise.all([poll(), listen()]);
}
