// Pages a human through a webhook, an e-mail or a command. Each gets a key for dropping duplicates.
import { spawn } from 'node:child_process';
import type { Millis } from '@reknit/base';
import {
  type ChannelSpec,
  type Environment,
  frontNamesOf,
  type HeartbeatSpec,
  isHeartbeat,
  PAGE_KINDS,
  type PageKind,
  type PageSpec,
  textFrom,
  type WebhookSpec,
} from '@reknit/config';
import type { PageChannel } from '@reknit/health';
import type { HumanPage } from '@reknit/model';
import { sendEmail } from './channels/email.js';
import { DEFAULT_FORMAT, FORMATS } from './channels/formats/catalogue.js';
import type { Page, PageFormat } from './channels/formats/format.js';
import { callUrl, type HttpCall } from './channels/http-call.js';
import { withoutQuotes } from './channels/without-quotes.js';

const COMMAND_TIMEOUT_MS: Millis = 30_000;

export function channelOf(spec: ChannelSpec, environment: Environment = process.env): PageChannel {
  const { tracksAlerts, needsRepeats } = formatOf(spec);
  let warning: string | undefined;
  return {
    name: nameOf(spec),
    severities: spec.severities,
    components: spec.components?.flatMap((name) => [name, ...frontNamesOf(name)]),
    warning: () => warning,
    resolved: spec.resolved ?? tracksAlerts,
    tracksAlerts,
    needsRepeats,
    send: async (page) => {
      warning = await deliver(spec, spec.quotes === false ? withoutQuotes(page) : page, environment);
    },
  };
}

const formatOf = (spec: ChannelSpec): PageFormat =>
  'webhook' in spec && spec.format !== undefined ? FORMATS[spec.format] : DEFAULT_FORMAT;

/** Returns a warning about a page that was accepted all the same, if any. */
async function deliver(spec: ChannelSpec, page: HumanPage, environment: Environment): Promise<string | undefined> {
  if ('webhook' in spec) return await post(spec, page, environment);
  if ('email' in spec) return await sendEmail(spec, page, environment);
  return void (await run(spec.command, page, environment));
}

export const callHeartbeat = ({ heartbeat, headers }: HeartbeatSpec, onBypass?: HttpCall['onBypass']): Promise<void> =>
  callUrl({ url: heartbeat, headers }, { method: 'GET', onBypass }, process.env);

export const kindOf = (spec: PageSpec): PageKind => PAGE_KINDS.find((kind) => kind in spec)!;

/** The name for logs and reports. It has no path, query or argument, which may be secret. */
export function nameOf(spec: PageSpec): string {
  if ('command' in spec) return `command ${spec.command[0]}`;
  if ('email' in spec) return `email through ${new URL(spec.smtp).host}`;
  const url = isHeartbeat(spec) ? spec.heartbeat : spec.webhook;
  if (typeof url === 'string') return `${kindOf(spec)} ${new URL(url).host}`;
  return `${kindOf(spec)} from ${'env' in url ? `$${url.env}` : url.file}`;
}

async function post(spec: WebhookSpec, page: Page, environment: Environment): Promise<string | undefined> {
  const { request, refusal: refusalIn, objection, cures } = formatOf(spec);
  // A header carries only ASCII, and a key may hold a path.
  const key = page.key.replace(/[^ -~]+/g, (text) => Buffer.from(text).toString('hex'));
  const secret = spec.secret === undefined ? undefined : await textFrom(spec.secret, environment);
  const { body, text, query } = request(page, { now: Date.now(), secret, chat: spec.chat });
  const headers = {
    'content-type': text === undefined ? 'application/json' : 'text/plain; charset=utf-8',
    'idempotency-key': key,
  };
  const warnings: string[] = [];
  const onBypass = (warning: string): void => void warnings.push(warning);
  const refusal: PageFormat['refusal'] = (answer, url) => {
    const reason = objection?.(answer);
    // A real page has arrived, and must not be sent again. A test is there to find the mistake.
    if (reason !== undefined && page.test) return { reason };
    if (reason !== undefined) warnings.push(reason);
    return refusalIn(answer, url);
  };
  const call = { method: 'POST', headers, query, body: text ?? JSON.stringify(body), refusal, cures, onBypass } as const;
  await callUrl({ ...spec, url: spec.webhook }, call, environment);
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
