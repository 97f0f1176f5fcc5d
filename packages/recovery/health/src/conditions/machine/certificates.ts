// Judges the certificates that services serve. One that has ended is an outage of its service, whatever the probes say.
import { isoTime, shellWord } from '@reknit/base';
import { type Said, say } from '@reknit/base/codes';
import { explanationOf } from '@reknit/diagnosis';
import { certificateWarningMs, describeAge, type RootCause, type ServedCertificate } from '@reknit/model';
import { type MachineFinding, reasonFrom } from './finding.js';

const CAUSE = 'certificate-expired';

const dateOf = ({ endsAt }: ServedCertificate): string => `${isoTime(endsAt).slice(0, 16).replace('T', ' ')} UTC`;

/** What the service serves now goes before what it has served, and then the one that ends first. */
const worstFirst = (all: readonly ServedCertificate[]): readonly ServedCertificate[] =>
  all.toSorted((a, b) => Number(a.isAbsent === true) - Number(b.isAbsent === true) || a.leftMs - b.leftMs);

/** Several listeners and services may serve one name, and the worst of them counts. */
export function findingsOfCertificates(all: readonly ServedCertificate[]): readonly MachineFinding[] {
  return [...Map.groupBy(worstFirst(all), ({ name }) => name)].map(([name, alike]) => {
    const worst = alike[0]!;
    const { leftMs, lifeMs, isAbsent } = worst;
    const state = leftMs <= 0 ? 'down' : leftMs <= certificateWarningMs(lifeMs) ? 'degraded' : 'ok';
    const components = [...new Set(alike.filter((each) => each.endsAt === worst.endsAt).map(({ component }) => component))];
    const end = { duration: describeAge(Math.abs(leftMs)), date: dateOf(worst) };
    const served = say('tls.served', { components, address: worst.address });
    return {
      ...{ kind: 'tls', name, state, components, leftMs, isExpected: isAbsent },
      reason:
        state === 'ok'
          ? reasonFrom(say('tls.valid', end), served)
          : reasonFrom(say(state === 'down' ? 'tls.expired' : 'tls.expiring', end), sayNewer(worst) ?? served, sayStep(worst)),
      next: state === 'ok' ? undefined : commandFor(worst),
      forMs: state === 'down' ? -leftMs : undefined,
      isNamedBy: (cause) => state === 'down' && cause.name === CAUSE,
    };
  });
}

const sayNewer = ({ newerFile: file, component }: ServedCertificate): Said | undefined =>
  file === undefined ? undefined : say('tls.not-loaded', { file, component });

const sayStep = ({ newerFile, component }: ServedCertificate): Said =>
  say(newerFile === undefined ? 'fix.tls.renew' : 'fix.tls.reload', { component });

const commandFor = ({ newerFile, unit }: ServedCertificate): string | undefined =>
  newerFile === undefined || unit === undefined ? undefined : `systemctl reload-or-restart ${shellWord(unit)}`;

export interface Expiry {
  readonly rootCause: RootCause;
  readonly reason: Said;
  readonly next: string | undefined;
  readonly forMs: number;
  /** False if the service has other sites, whose clients are served. */
  readonly isOfAll: boolean;
}

/** Returns how the clients of a service fail for the date of a certificate, if they do. @param own all that it serves */
export function expiryAmong(own: readonly ServedCertificate[]): Expiry | undefined {
  const served = worstFirst(own).filter(({ isAbsent, isTolerated }) => !isAbsent && !isTolerated);
  const [worst] = served;
  if (worst === undefined || worst.leftMs > 0) return undefined;
  const summary = reasonFrom(say('cause.certificate-expired.served', { name: worst.name }), sayNewer(worst));
  const evidence = say('evidence.certificate', { address: worst.address, until: dateOf(worst) });
  return {
    rootCause: {
      ...{ name: CAUSE, confidence: 'confirmed', location: 'deployment', restartCures: false },
      evidence: [{ source: 'system', ...evidence }],
      ...explanationOf({ summary, nextStep: sayStep(worst) }),
    },
    reason: say('tls.refused', { date: dateOf(worst) }),
    next: commandFor(worst),
    forMs: -worst.leftMs,
    isOfAll: served.every(({ leftMs }) => leftMs <= 0),
  };
}
