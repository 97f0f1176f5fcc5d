// Fetches a page of metrics as Prometheus would.
import { type Millis, messageOf } from '@reknit/base';
import type { Page, TlsSpec } from '@reknit/diagnosis';
import { httpAsk } from './http-request.js';
import { tlsOptions } from './tls.js';

/** The largest exporters send a few megabytes. A larger page is rejected, because the wanted sample could be in the rest. */
const PAGE_BYTES_MAX = 8 * 1024 * 1024;
const ACCEPT = 'text/plain;version=0.0.4;q=1,*/*;q=0.1';

export async function scrape(url: string, timeoutMs: Millis, tls?: TlsSpec): Promise<Page> {
  try {
    const answer = await httpAsk({
      url,
      tls: tlsOptions(url, tls),
      timeoutMs,
      bodyBytesMax: PAGE_BYTES_MAX,
      headers: { accept: ACCEPT },
    });
    if (answer.kind !== 'answered') return { kind: 'none', detail: `${url}: ${'cause' in answer ? answer.cause : answer.kind}` };
    if (answer.status !== 200) return { kind: 'none', detail: `${url} answers ${answer.status}` };
    if (answer.cut) return { kind: 'none', detail: `${url} shows more than ${PAGE_BYTES_MAX} bytes` };
    return { kind: 'page', text: answer.body };
  } catch (error) {
    return { kind: 'none', detail: `${url}: ${messageOf(error)}` };
  }
}
