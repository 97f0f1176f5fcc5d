// The program of the components NAME-proxy and NAME-sentinel. Its arguments are its settings as JSON, and its kind unless that is
// the proxy of a database.
import { saveMemory } from '@reknit/runtime/save-memory';
import { startBalancer } from './balancer.js';
import { LIST_VARIABLE } from './instance-list.js';
import { PATHS_VARIABLE, Paths } from './paths.js';
import { Peers, RECORD_VARIABLE } from './peers.js';
import { startProxy } from './proxy.js';
import { startSentinel } from './sentinel/sentinel.js';

/** The requests that are under way get this long. The port is closed meanwhile, so a kept-alive connection is not waited out. */
const FINISH_WITHIN_MS = 2000;

const [json = '', kind = 'proxy'] = process.argv.slice(2);
const log = (line: string): void => void process.stdout.write(`${new Date().toISOString()} ${line}\n`);

async function runForProgram(): Promise<void> {
  saveMemory();
  const stop = await startBalancer(JSON.parse(json), process.env[LIST_VARIABLE]!, log, new Paths(process.env[PATHS_VARIABLE]));
  process.once('SIGTERM', () => {
    stop();
    setTimeout(() => process.exit(), FINISH_WITHIN_MS).unref();
  });
}

async function runForDatabase(): Promise<void> {
  const settings = JSON.parse(json);
  const peers = new Peers(settings.peers);
  if (kind === 'sentinel') await startSentinel(settings, log, peers);
  else await startProxy(settings, log, peers, new Paths(process.env[PATHS_VARIABLE]));
  const record = process.env[RECORD_VARIABLE];
  if (record !== undefined) void peers.followRecord(record, log);
}

// A full disk under its log must not end the connections.
process.stdout.on('error', () => undefined);
try {
  await (kind === 'balancer' ? runForProgram() : runForDatabase());
} catch (error) {
  const [name, field] = kind === 'balancer' ? ['proxy', 'proxy:'] : [kind, `replication.${kind}`];
  log(`the ${name} cannot start: ${(error as Error).message}; free its port, or change  ${field}`);
  process.exitCode = 1;
}
