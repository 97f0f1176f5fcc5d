// Pages a human through a webhook or a command. Both get the same JSON and a key for dropping duplicates.
import { spawn } from 'node:child_process';
import type { Millis } from '@reknit/base';
import type { HumanPage, PageChannel } from '@reknit/recovery';

/** A pager service that takes longer is asked again. */
const WEBHOOK_TIMEOUT_MS: Millis = 10_000;
const COMMAND_TIMEOUT_MS: Millis = 30_000;

export function channelOf(spec: PageSpec): PageChannel {
  const resolved = spec.resolved === true;
  if ('webhook' in spec)
    return { name: `webhook ${new URL(spec.webhook).host}`, resolved, send: (page) => post(spec.webhook, page) };
  const [command, ...args] = spec.command;
  return { name: `command ${command}`, resolved, send: (page) => run(command, args, page) };
}

const asText = (page: HumanPage): string => JSON.stringify({ format: 1, ...page });

async function post(url: string, page: HumanPage): Promise<void> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'idempotency-key': page.key },
    body: asText(page),
    signal: AbortSignal.timeout(WEBHOOK_TIMEOUT_MS),
  });
  await response.body?.cancel();
  if (!response.ok) throw new Error(`it answered ${response.status}`);
}

function run(command: string, args: readonly string[], page: HumanPage): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, {
      stdio: ['pipe', 'ignore', 'ignore'],
      env: { ...process.env, REKNIT_PAGE_KEY: page.key, REKNIT_INCIDENT: page.incident },
      timeout: COMMAND_TIMEOUT_MS,
    });
    child.on('error', reject);
    child.on('exit', (code, signal) =>
      code === 0 ? resolve() : reject(new Error(`it ended with ${signal ?? `exit code ${code}`}`)),
    );
    // The command may exit without reading its input.
    child.stdin.on('error', () => undefined);
    child.stdin.end(asText(page));
  });
}

/**
 * A webhook gets a JSON POST with an `Idempotency-Key` and accepts with a 2xx. A command gets the JSON on its input and
 * accepts with exit code 0.
 */
export type PageSpec = ({ readonly webhook: string } | { readonly command: readonly [string, ...string[]] }) & {
  /** It also hears when the incident is resolved. */
  readonly resolved?: true;
};
