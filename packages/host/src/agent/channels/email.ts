// Sends a page as an e-mail through an SMTP server. Errors are built from codes alone, because a server may repeat the login.
import { createHash } from 'node:crypto';
import { hostname } from 'node:os';
import type { Millis } from '@reknit/base';
import { type EmailSpec, type Environment, isLoopback, textFrom } from '@reknit/config';
import type { Page } from './formats/format.js';
import { titleOf } from './formats/message.js';

/** Some servers delay their greeting on purpose. The other channels wait meanwhile. */
const STEP_TIMEOUT_MS: Millis = 10_000;

interface SmtpError extends Error {
  readonly code?: string;
  readonly responseCode?: number;
  readonly command?: string;
}

/** @returns a warning if the server has refused some of the recipients @throws an Error with the cause and the cure */
export async function sendEmail(spec: EmailSpec, page: Page, environment: Environment): Promise<string | undefined> {
  const { email: to, user, password, insecure = false } = spec;
  const server = new URL(spec.smtp);
  const secure = server.protocol === 'smtps:';
  // The mail server of a machine usually has a certificate that nobody has signed, and may still demand TLS for a login.
  const needsNoTls = insecure || isLoopback(`${server.hostname}:`);
  const auth = user === undefined ? undefined : { user, pass: await textFrom(password ?? '', environment) };
  const { createTransport } = await import('nodemailer');
  const transport = createTransport({
    host: server.hostname.replace(/^\[|\]$/g, ''),
    port: Number(server.port) || (secure ? 465 : 25),
    secure,
    ...(needsNoTls ? { opportunisticTLS: true, tls: { rejectUnauthorized: false } } : { requireTLS: true }),
    ...(auth && { auth }),
    dnsTimeout: STEP_TIMEOUT_MS,
    connectionTimeout: STEP_TIMEOUT_MS,
    greetingTimeout: STEP_TIMEOUT_MS,
    socketTimeout: STEP_TIMEOUT_MS,
  });
  const from = spec.from ?? (user?.includes('@') ? user : `reknit@${hostname()}`);
  const idOf = (key: string): string => `<${createHash('sha256').update(key).digest('hex').slice(0, 32)}@${from.split('@')[1]}>`;
  const { rejected } = await transport
    .sendMail({
      from: { name: 'Reknit', address: from },
      to: [...to],
      subject: titleOf(page),
      text: page.text,
      // A repeated page has the same id, and the pages of one incident form a thread.
      messageId: idOf(`page ${page.key}`),
      references: idOf(`incident ${page.incident}`),
      headers: { 'Auto-Submitted': 'auto-generated' },
    })
    .catch((error: SmtpError) => Promise.reject(new Error(whyNotSent(error, from))));
  return rejected.length === 0 ? undefined : `the server has refused ${rejected.join(', ')}; check  email:`;
}

function whyNotSent({ code, responseCode, command, message }: SmtpError, from: string): string {
  const answer = responseCode === undefined ? '' : ` with ${responseCode}`;
  if (/certificate/i.test(message))
    return 'its certificate is not trusted; name its authority in NODE_EXTRA_CA_CERTS, and its own name in  smtp:';
  if (/wrong version number/.test(message)) return 'it does not begin with TLS; write smtp:// in the place of smtps://';
  if (code === 'ETLS')
    return 'it offers no encryption; use its port 587 or 465, or declare  insecure: true  for a relay without a login';
  if (code === 'EAUTH' || responseCode === 530) return `it refused the login${answer}; check  user:  and  password:`;
  if (responseCode !== undefined && responseCode < 500) return `it answered${answer}; try again later`;
  if (command === 'MAIL FROM') return `it refused the sender ${from}${answer}; declare an address of yours in  from:`;
  if (command === 'RCPT TO') return `it refused all recipients${answer}; check  email: , or log in with  user:  and  password:`;
  if (responseCode !== undefined) return `it refused the message${answer}; look at the log of the server`;
  if (code === 'EDNS') return 'its host name was not found; check  smtp:  and DNS';
  if (code === 'ETIMEDOUT')
    return `it did not answer within ${STEP_TIMEOUT_MS / 1000} s; check the port, of which 465 needs smtps://`;
  return `the connection failed (${/\bE[A-Z]{4,}\b/.exec(message)?.[0] ?? code}); check  smtp: , and that the server runs`;
}
