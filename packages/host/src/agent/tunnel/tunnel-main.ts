// The process of a host's tunnel. It outlives the agent, as the databases do. Its arguments are the file of its settings, and the word
// by which that file names it.
import { existsSync, fstatSync, ftruncateSync, readFileSync, writeSync } from 'node:fs';
import { attempt, type Millis } from '@reknit/base';
import type { Logger } from '@reknit/runtime';
import { Tunnel } from './tunnel.js';
import type { TunnelSettings } from './tunnel-settings.js';

const READ_EVERY_MS: Millis = 250;
/** Redis waits ten seconds for its replicas. */
const FINISH_WITHIN_MS: Millis = 15_000;
const LOG_BYTES_MAX = 1024 * 1024;
const OUTPUT = 1;

const [file = '', word] = process.argv.slice(2);

const log: Logger = {
  // A full disk under its log must not end the connections.
  log: (level, message, fields) =>
    void attempt(() => {
      if (fstatSync(OUTPUT).size > LOG_BYTES_MAX) ftruncateSync(OUTPUT);
      writeSync(OUTPUT, `${JSON.stringify({ at: new Date().toISOString(), level, message, ...fields })}\n`);
    }),
};

const tunnel = new Tunnel(log);
let isRetired = false;

/** It gives up its ports, and exits after its last connection. */
function retire(): void {
  isRetired = true;
  tunnel.serve(undefined);
  timer.unref();
}

function follow(): void {
  if (!existsSync(file)) process.exit();
  const settings = isRetired ? undefined : attempt((): TunnelSettings => JSON.parse(readFileSync(file, 'utf8')));
  if (settings === undefined) return;
  if (settings.holder === word) tunnel.serve(settings);
  else retire();
}

const timer = setInterval(follow, READ_EVERY_MS);
// A signal to all processes of a service also reaches a primary, which then sends its last writes.
process.on('SIGTERM', () => {
  retire();
  setTimeout(() => process.exit(), FINISH_WITHIN_MS).unref();
});
follow();
