// Reports a certificate 30, 7 and 1 days before it ends, and when it has ended. A file in the agent's directory records what
// was reported, so that a restart of the agent does not page anybody again.

import { readFileSync } from 'node:fs';
import { attempt, type Millis } from '@reknit/base';
import { say } from '@reknit/base/codes';
import type { Notice } from '@reknit/health';
import type { Clock, Timer } from '@reknit/runtime';
import { TlsError, writeOwnFile } from '@reknit/runtime/node';
import { type CertificateSummary, describeCertificates } from '../tls/certificate-files.js';
import { DAY } from '../tls/issue.js';

const REPORT_AT_DAYS = [0, 1, 7, 30];
const CHECK_EVERY: Millis = 3_600_000;

export interface ExpiryOptions {
  readonly clock: Pick<Clock, 'wall' | 'after'>;
  /** The PEM files whose certificates are watched. */
  readonly files: readonly string[];
  readonly stateFile: string;
  readonly report: (notice: Notice) => void;
}

export function watchExpiry({ clock, files, stateFile, report }: ExpiryOptions): Timer {
  let reported = attempt(() => readFileSync(stateFile, 'utf8').split('\n')) ?? [];
  let timer: Timer;
  const check = (): void => {
    timer = clock.after(CHECK_EVERY, check);
    const due = files.flatMap(certificatesIn).flatMap((certificate) => noticeOf(certificate, clock.wall()) ?? []);
    const fresh = due.filter(({ key }) => !reported.includes(key));
    if (fresh.length === 0) return;
    for (const notice of fresh) report(notice);
    reported = due.map(({ key }) => key);
    try {
      writeOwnFile(stateFile, reported.join('\n'));
    } catch {
      // On a full disk the next agent reports it once more.
    }
  };
  check();
  return { cancel: () => timer.cancel() };
}

function noticeOf({ file, commonName, issuer, serial, notAfter }: CertificateSummary, now: Millis): Notice | undefined {
  const days = REPORT_AT_DAYS.find((each) => notAfter - now <= each * DAY);
  if (days === undefined) return undefined;
  const left = Math.ceil((notAfter - now) / DAY);
  const when = days === 0 ? 'has expired, and new connections fail' : `expires within ${left} ${left === 1 ? 'day' : 'days'}`;
  const isOurs = issuer.startsWith('Reknit CA');
  const next = isOurs ? 'reknit certs renew' : `reknit certs show ${file}`;
  const cure = isOurs ? `run  ${next}  where the authority is kept` : `have ${JSON.stringify(issuer)} issue a new one`;
  const what = `the certificate ${JSON.stringify(commonName)} in ${file} ${when} (${new Date(notAfter).toISOString()})`;
  return {
    subject: 'certificate',
    key: `${serial}/${days}`,
    ...say('certificates.expiring', {
      reason: say('page.with-step', { finding: what, step: `${cure}, and replace that file; no restart is needed` }),
    }),
    next,
  };
}

/** A file that cannot be read is reported by the next handshake. */
function certificatesIn(file: string): readonly CertificateSummary[] {
  try {
    return describeCertificates(file);
  } catch (error) {
    if (error instanceof TlsError) return [];
    throw error;
  }
}
