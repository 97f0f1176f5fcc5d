// The services of the demo's second act: web calls api, and api calls db. Only db is in passive mode.
import { mkdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { assert } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import { cannotWrite } from '@reknit/operations/cluster';
import { freePortBlock } from '../kit/ports.js';

const PROGRAM = fileURLToPath(new URL('chain-program.js', import.meta.url));

export interface Chain {
  readonly components: readonly ProcessComponent[];
  /** What a client asks of web. */
  readonly clientUrl: string;
  /** A request for this makes db leak its file descriptors. */
  readonly bugUrl: string;
}

export async function declareChain(dataDir: string): Promise<Chain> {
  const web = await freePortBlock(3);
  const [api, db] = [web + 1, web + 2];
  const components = {
    db: {
      ...serviceAt(db),
      limits: { files: 128 },
      recover: { mode: 'passive' },
      verify: [{ http: ordersAt(web), body: 'orders' }],
    },
    api: { ...serviceAt(api, ordersAt(db)), recover: { dependsOn: ['db'] } },
    web: { ...serviceAt(web, ordersAt(api)), recover: { dependsOn: ['api'] } },
  };
  try {
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
  } catch (error) {
    throw cannotWrite(dataDir, error);
  }
  const { parseReknitFile } = await import('@reknit/host/components');
  const read = parseReknitFile(JSON.stringify({ components }), dataDir);
  assert(read.ok, 'the declaration of the demo is valid', () => read);
  return { components: read.file.components, clientUrl: ordersAt(web), bugUrl: `http://127.0.0.1:${db}/export` };
}

const ordersAt = (port: number): string => `http://127.0.0.1:${port}/orders`;

/** The timeout is long, because the load of the first act may take all processors. A caller tolerates more failures than db. */
const serviceAt = (port: number, ...args: readonly string[]): object => ({
  driver: 'process',
  command: [process.execPath, PROGRAM, ...args],
  ports: port,
  detect: [{ http: ordersAt(port), every: '500ms', timeout: '10s', failures: args.length === 0 ? 3 : 5 }],
});
