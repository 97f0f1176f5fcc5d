// A probe that requests an HTTP endpoint and judges its status and, if declared, its body.
import { type Millis, unreachable } from '@reknit/base';
import type { ProbeAnswer, ProbeSpec } from '@reknit/diagnosis';
import { tryOn } from '../expressions/expression-host.js';
import { noteProbedCertificate } from './certificates.js';
import { type HttpAnswer, type HttpPage, type HttpQuestion, httpAsk } from './http-request.js';
import { REFUSED, timedOut } from './no-answer.js';
import { tlsOptions } from './tls.js';

type HttpProbe = Extract<ProbeSpec, { readonly kind: 'http' }>;

/** The relevant part of a health page is at its beginning. */
const BODY_BYTES_MAX = 64 * 1024;
/** This much of a bad answer is kept for the search for its cause. */
/** The text of a maintenance page often follows a long style sheet. */
const KEPT_CHARACTERS_MAX = 32_768;

export async function askHttp(probe: HttpProbe, timeoutMs: Millis): Promise<ProbeAnswer> {
  const { url, method, headers } = probe;
  const tls = tlsOptions(url, probe.tls);
  const onHandshake: HttpQuestion['onHandshake'] = (socket) => noteProbedCertificate(url, probe.tls?.serverName, socket);
  return judge(
    await httpAsk({ url, method, headers, tls, timeoutMs, bodyBytesMax: BODY_BYTES_MAX, onHandshake }),
    probe,
    timeoutMs,
  );
}

async function judge(answer: HttpAnswer, probe: HttpProbe, timeoutMs: Millis): Promise<ProbeAnswer> {
  switch (answer.kind) {
    case 'answered':
      return judgePage(answer, probe);
    case 'refused':
      return REFUSED;
    case 'no-answer':
      return { outcome: 'silent', detail: answer.cause };
    case 'silent':
      // A response that never ends, such as an event stream, is judged by its beginning.
      if (answer.begun !== undefined) return judgePage(answer.begun, probe);
      return timedOut('probe.silent', timeoutMs);
    case 'broken':
      return { outcome: 'bad', detail: `the connection broke: ${answer.cause}` };
    default:
      return unreachable(answer);
  }
}

async function judgePage({ status, text, body }: HttpPage, { expectStatus, expectBody }: HttpProbe): Promise<ProbeAnswer> {
  const said = `${status} ${text}`.trim();
  const kept = body === '' ? {} : { body: body.slice(0, KEPT_CHARACTERS_MAX) };
  if (!expectStatus.some(({ from, to }) => status >= from && status <= to)) return { outcome: 'bad', detail: said, ...kept };
  const verdict = expectBody === undefined ? 'matches' : await tryOn(expectBody, body);
  if (verdict === 'matches') return { outcome: 'good', detail: said };
  return { outcome: 'bad', detail: `${said}, but the body ${verdict} ${expectBody}`, ...kept };
}
