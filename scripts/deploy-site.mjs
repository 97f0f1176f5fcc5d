// What the benchmark and the tests of deploys share: a web server with broken versions, Debian's nginx, and 50 requests a second.
import { get } from 'node:http';

export const BROKEN = ['crashes', 'hangs', 'answers-503', 'lacks-env-file', 'fails-migration'];
const REQUEST_EVERY_MS = 20;
const REQUEST_TIMEOUT_MS = 5000;

/** WORK names a module whose function each request waits for. */
export const SERVER = `
const { VERSION, PORT, WORK, ADDRESS = '127.0.0.1' } = process.env;
if (VERSION === 'crashes') process.exit(1);
const work = WORK === undefined ? () => require('node:timers/promises').setTimeout(10) : require(WORK);
const server = require('node:http').createServer((request, response) => {
  if (VERSION === 'hangs') return;
  response.statusCode = VERSION === 'answers-503' ? 503 : 200;
  work(request).then(() => response.end(VERSION), () => response.writeHead(500).end());
});
server.listen(PORT, ADDRESS);
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => server.close(() => process.exit(0)));`;

export const envFileOf = (version) => (version === 'lacks-env-file' ? 'missing.env' : 'web.env');
export const migrationOf = (version) => ['sh', '-c', `test ${version} != fails-migration`];

/** A migration and two instances. @param web further fields, at least `ports` */
export const componentsOf = (version, web) => ({
  migrate: { driver: 'process', oneShot: true, oncePerFleet: true, command: migrationOf(version) },
  web: {
    driver: 'process',
    command: [process.execPath, 'server.cjs'],
    env: { VERSION: version },
    envFile: envFileOf(version),
    instances: 2,
    detect: [{ http: `http://127.0.0.1:\${port}/health` }],
    recover: { dependsOn: ['migrate'] },
    ...web,
  },
});

/** It reads nginx.conf of its working directory. */
export const NGINX = ['/usr/sbin/nginx', '-e', 'stderr', '-p', '.', '-c', 'nginx.conf'];

export const nginxConfig = (listen, upstreamFile, settings = '') => `
daemon off; pid nginx.pid; error_log stderr; events {}
http {
  access_log off; ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ')}
  upstream web { include ${upstreamFile}; }
  server { listen ${listen}; location / { proxy_pass http://web; ${settings} } }
}`;

/** Resolves with the `version` that answered, or with the `failure` if no 200 came in time. */
export const request = (url) =>
  new Promise((resolve) => {
    const fail = (cause) => resolve({ failure: `${new Date().toISOString()} ${url}: ${cause}` });
    get(url, { agent: false, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }, (response) => {
      const { statusCode } = response;
      response.toArray().then((chunks) => (statusCode === 200 ? resolve({ version: chunks.join('') }) : fail(statusCode)), fail);
    }).on('error', fail);
  });

/** The URLs take turns. The rate is fixed, so that requests that hang do not slow it down. */
export function startLoad(urls) {
  const requests = [];
  const timer = setInterval(() => requests.push(request(urls[requests.length % urls.length])), REQUEST_EVERY_MS).unref();
  const stop = async () => {
    clearInterval(timer);
    const answers = await Promise.all(requests);
    const serves = [...new Set(answers.slice(-10).map(({ version = 'nothing' }) => version))];
    return { sent: answers.length, failures: answers.flatMap(({ failure }) => failure ?? []), serves };
  };
  return { stop };
}
