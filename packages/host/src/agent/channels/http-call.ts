// Calls the URL of a webhook or a heartbeat. Errors are built from status and error codes alone, because the texts of the
// server and of `fetch` may repeat the URL or a header.
import { STATUS_CODES } from 'node:http';
import { unescape as percentDecode } from 'node:querystring';
import type { Millis } from '@reknit/base';
import type { Environment } from '@reknit/config';
import { RefusalError } from '@reknit/health';
import { fetchOutbound, NoRouteError } from '@reknit/outbound';
import type { PageFormat } from './formats/format.js';
import { type Destination, resolveDestination } from './values.js';

export interface HttpCall {
  readonly method: 'GET' | 'POST';
  /** A declared header of the same name replaces one of these. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly query?: Readonly<Record<string, string>> | undefined;
  /** Without it the body of the answer is not read. */
  readonly refusal?: PageFormat['refusal'];
  readonly cures?: PageFormat['cures'];
  /** It gets a warning if the call went directly because its proxy had failed. */
  readonly onBypass?: ((warning: string) => void) | undefined;
}

/** A service that takes longer is asked again. */
const TIMEOUT_MS: Millis = 10_000;
const REDIRECTS_MAX = 5;
/** The longest confirmation is Discord's copy of the message. */
const ANSWER_BYTES_MAX = 64 * 1024;
/** A receiver may send its status and keep the answer open. The other channels wait meanwhile. */
const ANSWER_TIMEOUT_MS: Millis = 2000;

/** Resolves if the call was answered with a 2xx whose body is no refusal. @throws an Error with the cause and the cure */
export async function callUrl(
  destination: Destination,
  { query = {}, refusal, cures, ...call }: HttpCall,
  environment: Environment,
): Promise<void> {
  const { url: given, headers: declared } = await resolveDestination(destination, environment);
  const own = Object.entries({ ...basicAuthorization(given), ...declared });
  const headers = new Headers(call.headers);
  for (const [name, value] of own) headers.set(name, value);
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  let url = new URL(`${given.origin}${given.pathname}${given.search}`);
  for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value);
  for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
    const response = await fetchOutbound(url, { ...call, headers, signal }, environment).catch((error: unknown) => {
      throw new Error(
        signal.aborted ? `it did not answer within ${TIMEOUT_MS / 1000} s; check the service` : whyUnreachable(error),
      );
    });
    const refused = response.ok ? refusal?.(await readAnswer(response), url) : undefined;
    if (refused !== undefined) throw new RefusalError(refused.reason, retryAfter(response) ?? refused.retryAfterMs);
    await response.body?.cancel().catch(() => undefined);
    if (response.ok) return;
    const next = redirectOf(response, url);
    if (next === undefined) throw new RefusalError(whyRefused(response.status, cures?.[response.status]), retryAfter(response));
    if (next.origin !== url.origin && own.length > 0)
      throw new Error('it redirects to another server, which must not get the headers; declare the final URL');
    url = next;
  }
  throw new Error(`it redirects more than ${REDIRECTS_MAX} times; declare the final URL`);
}

/** Returns what has arrived of the body when it ends, breaks off or reaches a limit. */
async function readAnswer({ body }: Response): Promise<string> {
  if (body === null) return '';
  const reader = body.getReader();
  const timer = setTimeout(() => void reader.cancel().catch(() => undefined), ANSWER_TIMEOUT_MS);
  const chunks: Uint8Array[] = [];
  for (let bytes = 0; bytes < ANSWER_BYTES_MAX;) {
    const chunk: Uint8Array | undefined = (await reader.read().catch(() => undefined))?.value;
    if (chunk === undefined) break;
    chunks.push(chunk);
    bytes += chunk.length;
  }
  clearTimeout(timer);
  reader.releaseLock();
  return new TextDecoder().decode(Buffer.concat(chunks));
}

/** The header holds seconds or a date. A date is compared with the server's own, because the clocks may differ. */
function retryAfter({ headers }: Response): Millis | undefined {
  const value = headers.get('retry-after') ?? '';
  if (/^\d+(?:\.\d+)?$/.test(value)) return Math.ceil(Number(value) * 1000);
  return Date.parse(value) - (Date.parse(headers.get('date') ?? '') || Date.now()) || undefined;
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

function whyRefused(status: number, cure: string | undefined): string {
  const answer = `it answered ${status} ${STATUS_CODES[status] ?? ''}`.trim();
  if (cure !== undefined) return `${answer}; ${cure}`;
  if (status < 400) return `${answer}, a redirect that is not followed; declare the final URL`;
  if (status === 401 || status === 403) return `${answer}; check the token in the URL or the headers`;
  if (status === 404 || status === 405 || status === 410) return `${answer}; check the URL`;
  if (status === 400 || status === 415 || status === 422)
    return `${answer}; check  format:  and  secret: , or use a  command:  for a service that has no format`;
  if (status === 429) return `${answer}; try again later`;
  return `${answer}; check the service`;
}

function whyUnreachable(error: unknown): string {
  if (error instanceof NoRouteError) return error.message;
  const { code, message } = ((error as Error).cause ?? {}) as NodeJS.ErrnoException;
  if (message === 'bad port') return 'its port is reserved for another protocol; use another port';
  if (code === 'ECONNREFUSED') return 'the connection was refused; check the host and the port, and that the service runs';
  if (code === 'ENOTFOUND' || code === 'EAI_AGAIN')
    return `its host name was not found (${code}); check the URL and DNS, or set HTTPS_PROXY if this machine needs a proxy`;
  if (/CERT|SIGNATURE/.test(code ?? ''))
    return `its certificate is not trusted (${code}); renew it, or name its authority in NODE_EXTRA_CA_CERTS`;
  return `the connection failed${code === undefined ? '' : ` (${code})`}; check the URL and the network`;
}
