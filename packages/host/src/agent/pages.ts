// Pages a human through a webhook or a command. Both get the same JSON and a key for dropping duplicates.
import { spawn } from 'node:child_process';
import type { Millis } from '@reknit/base';
import { type ChannelSpec, type HeartbeatSpec, isHeartbeat, type PageSpec } from '@reknit/config';
import type { HumanPage, PageChannel } from '@reknit/recovery';
import { callUrl } from './channels/http-call.js';
import type { Destination, Environment } from './channels/values.js';

const COMMAND_TIMEOUT_MS: Millis = 30_000;

export function channelOf(spec: ChannelSpec, environment: Environment = process.env): PageChannel {
  const send = (page: HumanPage): Promise<void> =>
    'webhook' in spec
      ? post({ url: spec.webhook, headers: spec.headers }, page, environment)
      : run(spec.command, page, environment);
  return { name: nameOf(spec), resolved: spec.resolved, send };
}

export const callHeartbeat = ({ heartbeat, headers }: HeartbeatSpec): Promise<void> =>
  callUrl({ url: heartbeat, headers }, { method: 'GET' }, process.env);

export function kindOf(spec: PageSpec): 'webhook' | 'command' | 'heartbeat' {
  if (isHeartbeat(spec)) return 'heartbeat';
  return 'webhook' in spec ? 'webhook' : 'command';
}

/** The name for logs and reports. It has no path, query or argument, which may be secret. */
export function nameOf(spec: PageSpec): string {
  if ('command' in spec) return `command ${spec.command[0]}`;
  const url = isHeartbeat(spec) ? spec.heartbeat : spec.webhook;
  if (typeof url === 'string') return `${kindOf(spec)} ${new URL(url).host}`;
  return `${kindOf(spec)} from ${'env' in url ? `$${url.env}` : url.file}`;
}

const asText = (page: HumanPage): string => JSON.stringify({ format: 1, ...page });

function post(destination: Destination, page: HumanPage, environment: Environment): Promise<void> {
  // A header carries only ASCII, and a key may hold a path.
  const key = page.key.replace(/[^ -~]+/g, (text) => Buffer.from(text).toString('hex'));
  const headers = { 'content-type': 'application/json', 'idempotency-key': key };
  return callUrl(destination, { method: 'POST', headers, body: asText(page) }, environment);
}

function run([command, ...args]: readonly [string, ...string[]], page: HumanPage, environment: Environment): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { ...environment, REKNIT_PAGE_KEY: page.key, REKNIT_INCIDENT: page.incident },
    });
    const fail = (cause: string, cure = 'run it by hand to see its output'): void => reject(new Error(`${cause}; ${cure}`));
    // A command that ignored a gentler signal would hold up every later page.
    const timer = setTimeout(() => {
      child.kill('SIGKILL');
      fail(`it did not exit within ${COMMAND_TIMEOUT_MS / 1000} s`);
    }, COMMAND_TIMEOUT_MS);
    child.on('error', ({ code }: NodeJS.ErrnoException) => {
      clearTimeout(timer);
      fail(`it cannot be started (${code})`, 'check its path, and that the user of the agent may execute it');
    });
    child.on('exit', (code, signal) => {
      clearTimeout(timer);
      if (code === 0) resolve();
      else fail(`it ended with ${signal ?? `exit code ${code}`}`);
    });
    // The command may exit without reading its input.
    child.stdin.on('error', () => undefined);
    child.stdin.end(asText(page));
  });
}
