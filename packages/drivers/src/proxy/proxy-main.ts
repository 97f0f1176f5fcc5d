// The program of the component NAME-proxy. Its one argument is its settings as JSON.
import { startProxy } from './proxy.js';

const log = (line: string): void => void process.stdout.write(`${new Date().toISOString()} ${line}\n`);

// A full disk under its log must not end the connections.
process.stdout.on('error', () => undefined);
try {
  await startProxy(JSON.parse(process.argv[2] ?? ''), log);
} catch (error) {
  log(`the proxy cannot start: ${(error as Error).message}; free its port, or change  replication.proxy`);
  process.exitCode = 1;
}
