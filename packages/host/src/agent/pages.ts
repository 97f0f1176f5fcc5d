// Pages a human through a webhook or a command. Both get JSON and a key for dropping duplicates.
import { spawn } from 'node:child_process';
import type { Millis } from '@reknit/base';
import { type ChannelSpec, type HeartbeatSpec, isHeartbeat, type PageSpec } from '@reknit/config';
import type { HumanPage, PageChannel } from '@reknit/recovery';
import { DEFAULT_FORMAT, FORMATS } from './channels/formats/catalogue.js';
import type { PageFormat } from './channels/formats/format.js';
import { callUrl, type HttpCall } from './channels/http-call.js';
import { type Destination, type Environment, textFrom } from './channels/values.js';
import { withoutQuotes } from './channels/without-quotes.js';

const COMMAND_TIMEOUT_MS: Millis = 30_000;

export function channelOf(spec: ChannelSpec, environment: Environment = process.env): PageChannel {
  const name = nameOf(spec);
  const worded = (page: HumanPage): HumanPage => (spec.quotes === false ? withoutQuotes(page) : page);
  if (!('webhook' in spec))
    return { name, resolved: spec.resolved, send: (page) => run(spec.command, worded(page), environment) };
  const format = spec.format === undefined ? DEFAULT_FORMAT : FORMATS[spec.format];
  let warning: string | undefined;
  return {
    name,
    warning: () => warning,
    resolved: spec.resolved ?? format.tracksAlerts,
    needsRepeats: format.needsRepeats,
    send: async (page) => {
      warning = await post({ ...spec, url: spec.webhook }, format, worded(page), environment);
    },
  };
}

export const callHeartbeat = ({ heartbeat, headers }: HeartbeatSpec, onBypass?: HttpCall['onBypass']): Promise<void> =>
  callUrl({ url: heartbeat, headers }, { method: 'GET', onBypass }, process.env);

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

/** Returns a warning about the route that it took, if any. */
async function post(
  destination: Destination,
  format: PageFormat,
  page: HumanPage,
  environment: Environment,
): Promise<string | undefined> {
  // A header carries only ASCII, and a key may hold a path.
  const key = page.key.replace(/[^ -~]+/g, (text) => Buffer.from(text).toString('hex'));
  const headers = { 'content-type': 'application/json', 'idempotency-key': key };
  const secret = destination.secret === undefined ? undefined : await textFrom(destination.secret, environment);
  const { body, query } = format.request(page, { now: Date.now(), secret });
  const warnings: string[] = [];
  await callUrl(
    destination,
    {
      method: 'POST',
      headers,
      query,
      body: JSON.stringify(body),
      refusal: format.refusal,
      onBypass: (text) => warnings.push(text),
    },
    environment,
  );
  return warnings[0];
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
    child.stdin.end(JSON.stringify(DEFAULT_FORMAT.request(page, { now: Date.now() }).body));
  });
}
