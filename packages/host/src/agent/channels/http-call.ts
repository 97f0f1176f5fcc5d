// Calls the URL of a webhook or a heartbeat. Errors are built from status and error codes alone, because the texts of the
// server and of `fetch` may repeat the URL or a header.
import { STATUS_CODES } from 'node:http';
import { unescape as percentDecode } from 'node:querystring';
import type { Millis } from '@reknit/base';
import { type Destination, type Environment, resolveDestination } from './values.js';

export interface HttpCall {
  readonly method: 'GET' | 'POST';
  /** A declared header of the same name replaces one of these. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** A service that takes longer is asked again. */
const TIMEOUT_MS: Millis = 10_000;
const REDIRECTS_MAX = 5;

/** Resolves if the call was answered with a 2xx. @throws an Error with the cause and the cure */
export async function callUrl(destination: Destination, call: HttpCall, environment: Environment): Promise<void> {
  const { url: given, headers: declared } = await resolveDestination(destination, environment);
  const own = Object.entries({ ...basicAuthorization(given), ...declared });
  const headers = new Headers(call.headers);
  for (const [name, value] of own) headers.set(name, value);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  let url = new URL(`${given.origin}${given.pathname}${given.search}`);
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const response = await fetch(url, { ...call, headers, redirect: 'manual', signal }).catch((error: unknown) => {
      throw new Error(
        signal.aborted ? `it did not answer within ${TIMEOUT_MS / 1000} s; check the service` : whyUnreachable(error),
      );
    });
    await response.body?.cancel().catch(() => undefined);
    if (response.ok) return;
    const next = redirectOf(response, url);
    if (next === undefined) throw new Error(whyRefused(response.status));
    if (next.origin !== url.origin && own.length > 0)
      throw new Error('it redirects to another server, which must not get the headers; declare the final URL');
    url = next;
  }
  throw new Error(`it redirects more than ${REDIRECTS_MAX} times; declare the final URL`);
}

/** `fetch` refuses a URL with a user. */
function basicAuthorization({ username, password }: URL): Readonly<Record<string, string>> {
  if (username === '' && password === '') return {};
  return { authorization: `Basic ${Buffer.from(percentDecode(`${username}:${password}`)).toString('base64')}` };
}

/** Only 307 and 308 keep the method and the body. After the others, a login page or a home page would "accept" the call. */
function redirectOf({ status, headers }: Response, from: URL): URL | undefined {
  const location = headers.get('location');
  if ((status !== 307 && status !== 308) || location === null || !URL.canParse(location, from.href)) return undefined;
  const to = new URL(location, from);
  return to.protocol === 'https:' || to.protocol === from.protocol ? to : undefined;
}

function whyRefused(status: number): string {
  const answer = `it answered ${status} ${STATUS_CODES[status] ?? ''}`.trim();
  if (status < 400) return `${answer}, a redirect that is not followed; declare the final URL`;
  if (status === 401 || status === 403) return `${answer}; check the token in the URL or the headers`;
  if (status === 404 || status === 405 || status === 410) return `${answer}; check the URL`;
  if (status === 400 || status === 415 || status === 422)
    return `${answer}; if the service expects another format, send it with a  command:`;
  return `${answer}; check the service`;
}

function whyUnreachable(error: unknown): string {
  const { code, message } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
  if (message === 'bad port') return 'its port is reserved for another protocol; use another port';
  if (code === 'ECONNREFUSED') return 'the connection was refused; check the host and the port, and that the service runs';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN') return `its host name was not found (${code}); check the URL and DNS`;
  if (/CERT|SIGNATURE/.test(code ?? ''))
    return `its certificate is not trusted (${code}); renew it, or name its authority in NODE_EXTRA_CA_CERTS`;
  return `the connection failed${code === undefined ? '' : ` (${code})`}; check the URL and the network`;
}
