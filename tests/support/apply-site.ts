// A directory with web servers under `reknit up`, for the tests of `apply`, `scale` and `down`. Nothing here blocks the event loop, so
// tests can run side by side and beside their own load.
import { get } from 'node:http';
import type { AgentConfig, Change, Step } from '@reknit/host/agent';
import { test as base } from 'vitest';
import { Fleet } from './fleet.js';
import { requireShape } from './json-shapes.js';
import { freePortBlock } from './ports.js';

/**
 * Answers with its version, its settings and its pid, and finishes its requests before it ends. The version `broken` exits at once, and
 * so does any while the file `break-VERSION-SUBJECT` exists. It is not healthy while `hold-VERSION-SUBJECT` exists.
 */
const SERVER = `
const { existsSync, readFileSync } = require('node:fs');
const { VERSION, PORT, TOKEN } = process.env;
const name = VERSION + '-' + process.argv[2];
const read = () => (existsSync('settings') ? readFileSync('settings', 'utf8') : '');
let settings = read();
if (VERSION === 'broken' || existsSync('break-' + name) || settings === 'broken') {
  console.error('cannot log in with ' + TOKEN);
  process.exit(7);
}
const server = require('node:http').createServer((request, response) => {
  response.statusCode = request.url === '/missing' || (request.url === '/health' && existsSync('hold-' + name)) ? 503 : 200;
  response.end(JSON.stringify({ version: VERSION, settings, pid: process.pid }));
});
server.listen(PORT, '127.0.0.1');
process.on('SIGHUP', () => { settings = read(); });
process.on('SIGTERM', () => server.close(() => process.exit(0)));`;

export const TOKEN = 'a-password-9f27c1';

export interface Served {
  readonly version: string;
  readonly settings: string;
  readonly pid: number;
}

export interface Applied {
  readonly code: number | null;
  readonly outcome: string;
  readonly revision: number;
  readonly changes: readonly Change[];
  readonly steps: readonly Step[];
}

export const story = (steps: readonly Step[]): readonly string[] =>
  steps.map(({ action, subject, outcome, isRestoring }) => `${isRestoring ? 'back: ' : ''}${action} ${subject} ${outcome}`);

/** On a connection of its own. */
export const request = (port: number): Promise<Served> =>
  new Promise((resolve, reject) => {
    get({ host: '127.0.0.1', port, agent: false }, (response) => {
      response.toArray().then((chunks) => resolve(JSON.parse(chunks.join(''))), reject);
    }).on('error', reject);
  });

export class ApplySite extends Fleet {
  /** The first of a block of free ones. */
  readonly port: number;

  private constructor(port: number) {
    super();
    this.port = port;
    this.write('server.cjs', SERVER);
  }

  static async create(): Promise<ApplySite> {
    return new ApplySite(await freePortBlock());
  }

  /** Two instances on the first two ports. */
  web(version: string, more: object = {}): object {
    return {
      driver: 'process',
      command: [process.execPath, this.path('server.cjs'), `\${subject}`],
      env: { VERSION: version, TOKEN },
      instances: 2,
      ports: this.port,
      detect: [{ http: `http://127.0.0.1:\${port}/health`, every: '200ms', timeout: '20s' }],
      verify: [{ soak: '200ms' }],
      ...more,
    };
  }

  declare(components: object, more: object = {}): void {
    this.write('reknit.yaml', { components, ...more });
  }

  /** `apply` or `scale`, with its JSON held to the schema. */
  async change(...words: readonly string[]): Promise<Applied> {
    const { code, output, errors } = await this.command(...words, '--json');
    if (output === '') throw new Error(`${words.join(' ')} ended with ${code}: ${errors}`);
    const answer = JSON.parse(output);
    requireShape('apply', answer);
    return { ...answer, code };
  }

  apply(components: object, more: object = {}): Promise<Applied> {
    this.declare(components, more);
    return this.change('apply', '-f', 'reknit.yaml');
  }

  /** What answers on the first ports; undefined where nothing does. */
  served(ports: number = 2): Promise<readonly (Served | undefined)[]> {
    return Promise.all(Array.from({ length: ports }, (_, at) => request(this.port + at).catch(() => undefined)));
  }

  async versions(ports: number = 2): Promise<readonly (string | undefined)[]> {
    return (await this.served(ports)).map((each) => each?.version);
  }

  config(): AgentConfig {
    return JSON.parse(this.read('.reknit/agent/config.json'));
  }
}

/** Gives each test a site of its own. */
export const test = base.extend<{ site: ApplySite }>({
  site: async ({ task: _ }, use) => {
    const site = await ApplySite.create();
    await use(site);
    await site.close();
  },
});
