// The program of the components NAME-proxy and NAME-sentinel. Its arguments are its settings as JSON, and for the second `sentinel`.
import { Peers, RECORD_VARIABLE } from './peers.js';
import { startProxy } from './proxy.js';
import { startSentinel } from './sentinel/sentinel.js';

const [json = '', kind = 'proxy'] = process.argv.slice(2);
const log = (line: string): void => void process.stdout.write(`${new Date().toISOString()} ${line}\n`);

// A full disk under its log must not end the connections.
process.stdout.on('error', () => undefined);
try {
  const settings = JSON.parse(json);
  const peers = new Peers(settings.peers);
  await (kind === 'sentinel' ? startSentinel : startProxy)(settings, log, peers);
  const record = process.env[RECORD_VARIABLE];
  if (record !== undefined) void peers.followRecord(record, log);
} catch (error) {
  log(`the ${kind} cannot start: ${(error as Error).message}; free its port, or change  replication.${kind}`);
  process.exitCode = 1;
}
