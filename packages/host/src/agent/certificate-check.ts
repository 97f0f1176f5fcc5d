// Tells whether the certificate files of this host are fit for use. Running members and agents keep their working certificate
// when a renewal is not, but a process that starts has only the files.

import type { X509Certificate } from 'node:crypto';
import { type CertificateSet, certificationPath, type Millis } from '@reknit/base';
import type { CertificateFiles } from '@reknit/config';
import type { OngoingProblem } from '@reknit/engine';
import { versionOfFiles } from '@reknit/runtime/node';
import { DAY } from '../tls/issue.js';
import { type FilesVerdict, judgeCertificateFiles, pathsOf, renewCommand, showCommand } from '../tls/judge-files.js';
import type { AgentConfig } from './agent-config.js';

export interface CertificateProblem extends OngoingProblem {
  /** `expired` means that no valid certificate is left. A renewal that has expired is `unusable` while the working one lasts. */
  readonly kind: 'expired' | 'expiring' | 'unusable';
  /** A command that works as printed. */
  readonly next: string;
}

export interface CertificateCheck {
  /** When the certificate in use or one of its authorities expires. It is undefined if the files were never readable. */
  readonly expiresAt: Millis | undefined;
  readonly problems: readonly CertificateProblem[];
}

const EXPIRING_WITHIN: Millis = 30 * DAY;
/** Issuers renew a short-lived certificate when a third of its life is left, so it counts as expiring only in its last fifth. */
const EXPIRING_SHARE = 1 / 5;
/** Unchanged files without a problem are judged again after this long. */
const VERDICT_LASTS: Millis = 60_000;

interface Seen extends FilesVerdict {
  readonly version: string;
  readonly at: Millis;
  /** The certification path of the last files that had no problem. The running processes still use them. */
  readonly working: readonly X509Certificate[] | undefined;
}

const lastSeen = new Map<string, Seen>();

/**
 * Returns undefined without TLS. It never throws, and costs one `stat` for each file while they are unchanged and sound.
 * Files that are being copied one by one are `unusable` for that moment.
 */
export function checkCertificates(config: AgentConfig, now: Millis): CertificateCheck | undefined {
  const { tls } = config;
  if (tls === undefined) return undefined;
  try {
    return checkOf(tls, look(tls, ownHosts(config, tls), now), now);
  } catch (error) {
    const text = `the certificate ${tls.cert} cannot be checked (${error}); replace it`;
    return { expiresAt: undefined, problems: [{ kind: 'unusable', text, next: showCommand(tls.cert) }] };
  }
}

/** Returns the names and addresses at which others expect this certificate. */
export const ownHosts = (
  { nodes, gossip }: Pick<AgentConfig, 'nodes' | 'gossip'>,
  { cert }: CertificateFiles,
): readonly string[] => [
  ...nodes
    .filter(({ clientUrl, args }) => URL.canParse(clientUrl) && args.some((word) => word.endsWith(cert)))
    .map(({ clientUrl }) => new URL(clientUrl).hostname),
  ...(gossip === undefined ? [] : [gossip.listen.replace(/:\d+$/, '')]),
];

function look(tls: CertificateFiles, hosts: readonly string[], now: Millis): Seen {
  const files = pathsOf(tls);
  const [key, version] = [[...files, ...hosts].join('\n'), versionOfFiles(files)];
  const last = lastSeen.get(key);
  const isCurrent = last?.version === version && last.problems.length === 0 && Math.abs(now - last.at) < VERDICT_LASTS;
  if (isCurrent && now <= endOf(last.working!)) return last;
  const verdict = judgeCertificateFiles(tls, hosts, now);
  const seen = {
    ...verdict,
    version,
    at: now,
    working: verdict.problems.length === 0 ? pathOf(verdict.set!, now) : last?.working,
  };
  lastSeen.set(key, seen);
  return seen;
}

function checkOf(tls: CertificateFiles, { set, problems, working }: Seen, now: Millis): CertificateCheck {
  const isKept = working !== undefined && now <= endOf(working);
  const inUse = isKept || set === undefined ? working : pathOf(set, now);
  if (inUse === undefined) return { expiresAt: undefined, problems: problems.map(describe) };
  const isExplained = problems.some(({ kind }) => kind === 'expired') && !isKept;
  return { expiresAt: endOf(inUse), problems: [...problems.map(describe), ...(isExplained ? [] : expiryOf(tls, inUse, now))] };

  function describe({ kind, problem, cure, next }: Seen['problems'][number]): CertificateProblem {
    const consequence =
      isKept && kind !== 'revoked'
        ? ' (running members and agents keep the previous certificate, but must not be restarted)'
        : '';
    return { kind: kind === 'expired' && !isKept ? 'expired' : 'unusable', text: `${problem}${consequence}; ${cure}`, next };
  }
}

function expiryOf(tls: CertificateFiles, path: readonly X509Certificate[], now: Millis): readonly CertificateProblem[] {
  const due = path.filter((link) => {
    const lifetime = endOf([link]) - Date.parse(link.validFrom);
    return endOf([link]) - now <= Math.min(EXPIRING_WITHIN, lifetime * EXPIRING_SHARE);
  });
  if (due.length === 0) return [];
  const end = endOf(due);
  const isOwn = endOf(path.slice(0, 1)) === end;
  const what = isOwn ? `the certificate in use from ${tls.cert}` : `an authority of the certificate ${tls.cert}`;
  const when = `${now > end ? 'expired' : 'expires'} on ${new Date(end).toISOString()}`;
  return [
    {
      kind: now > end ? 'expired' : 'expiring',
      text: `${what} ${when}; renew it and replace the file, which needs no restart`,
      next: renewCommand(tls) ?? showCommand(isOwn ? tls.cert : tls.ca),
    },
  ];
}

const pathOf = (set: CertificateSet<X509Certificate>, now: Millis): readonly X509Certificate[] =>
  certificationPath(set, now) ?? set.chain.slice(0, 1);

const endOf = (path: readonly X509Certificate[]): Millis => Math.min(...path.map(({ validTo }) => Date.parse(validTo)));
