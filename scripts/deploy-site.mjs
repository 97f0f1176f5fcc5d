// What the benchmark and the tests of deploys share: a web server with broken versions, Debian's nginx, and 50 requests a second.
import { Agent, get } from 'node:http';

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

/** It keeps its connections to the instances open for the requests below /kept. */
export const nginxConfig = (listen, upstreamFile, settings = '') => `
daemon off; pid nginx.pid; error_log stderr; events {}
http {
  access_log off; ${['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`).join(' ')}
  upstream web { include ${upstreamFile}; }
  upstream kept { include ${upstreamFile}; keepalive 8; }
  server {
    listen ${listen}; ${settings}
    location / { proxy_pass http://web; }
    location /kept { proxy_pass http://kept; proxy_http_version 1.1; proxy_set_header Connection ""; }
  }
}`;

/**
 * Resolves with the `version` that answered, or with the `failure` if no 200 came in time. A server may close an idle connection
 * just as a request is sent on it. That request alone is sent again, as a browser does, and is marked `isRepeated`.
 */
export const request = (url, agent = false) =>
  new Promise((resolve) => {
    const fail = (cause) => resolve({ failure: `${new Date().toISOString()} ${url}: ${cause}` });
    const sent = get(url, { agent, signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) }, (response) => {
      const { statusCode } = response;
      response
        .toArray()
        .then(
          (chunks) =>
            statusCode === 200 ? resolve({ version: chunks.join(''), isReused: sent.reusedSocket }) : fail(statusCode),
          fail,
        );
    }).on('error', async (error) => {
      if (!sent.reusedSocket || sent.res || !['ECONNRESET', 'EPIPE'].includes(error.code)) return fail(error);
      resolve({ ...(await request(url)), isRepeated: true });
    });
  });

/** The URLs take turns, and those that end in /kept use keep-alive. The rate is fixed, so that requests that hang do not slow it down. */
export function startLoad(urls) {
  const requests = [];
  const agent = new Agent({ keepAlive: true });
  const send = (url) => request(url, url.endsWith('/kept') && agent);
  const timer = setInterval(() => requests.push(send(urls[requests.length % urls.length])), REQUEST_EVERY_MS).unref();
  const stop = async () => {
    clearInterval(timer);
    const answers = await Promise.all(requests);
    const serves = [...new Set(answers.slice(-10).map(({ version = 'nothing' }) => version))];
    const [reused, repeated] = ['isReused', 'isRepeated'].map((mark) => answers.filter((each) => each[mark]).length);
    agent.destroy();
    return { sent: answers.length, reused, repeated, failures: answers.flatMap(({ failure }) => failure ?? []), serves };
  };
  return { stop };
}
