// Verifies a client's write every few seconds. A failure is reported and changes no role, because a replica would share most causes.
import type { Millis } from '@reknit/base';
import type { Wording } from '@reknit/base/codes';
import type { Command, Outcome } from './contract.js';
import { NEVER, type Term } from './state.js';
import type { Step } from './step.js';

const VERIFY_SOON_MS: Millis = 50;
export const VERIFY_EVERY_MS: Millis = 2000;
/** This covers the pause between two writes and the time that a driver gives to one. */
const VERIFIED_FOR_MS: Millis = 8000;

export type WriteCheck = Extract<Command, { readonly kind: 'verify-write' }>;

/** Returns why no write passes now. It is undefined before the first attempt has ended, too. */
export function whyWritesFail(step: Step, { verifiedAt, verifyFailure }: Term): Wording | undefined {
  const { now } = step;
  if (step.isDiskStalled && now - verifiedAt > step.busyForMs('disk')) return 'its disk does not complete a write';
  const isOverdue = verifiedAt !== NEVER && now - verifiedAt > VERIFIED_FOR_MS;
  return verifyFailure ?? (isOverdue ? `no write has succeeded for more than ${VERIFIED_FOR_MS / 1000} s` : undefined);
}

export const isVerified = (step: Step, term: Term): boolean =>
  term.verifiedAt !== NEVER && whyWritesFail(step, term) === undefined;

/** The first write of a term goes through the proxy. Later ones do not, because the proxy has a condition of its own. */
export function verifyWrite(step: Step, term: Term, proves: WriteCheck['proves']): void {
  const { self, settings } = step.view;
  const isFirst = term.verifiedAt === NEVER && proves === 'service';
  if (step.sinceBegun('client') < (isFirst && step.isUrgent ? VERIFY_SOON_MS : VERIFY_EVERY_MS)) return;
  const through = { address: self.address, port: (isFirst ? settings.proxyPort : undefined) ?? self.port };
  step.send('client', { kind: 'verify-write', epoch: term.record.epoch, through, proves });
}

export function verified(step: Step, term: Term, { through }: WriteCheck, outcome: Outcome): void {
  const { self, now } = step;
  const path = through.port === step.view.settings.proxyPort ? 'the proxy' : 'its port';
  term.verifyFailure =
    'error' in outcome ? { text: `a write through ${path} fails: ${outcome.error}`, code: outcome.code } : undefined;
  if (term.verifyFailure === undefined) term.verifiedAt = now;
  if (self.failover?.stage !== 'verifying') return;
  self.failover =
    term.verifyFailure === undefined
      ? { ...self.failover, stage: 'verified', servedAt: now, detail: `a write through ${path} is acknowledged and read back` }
      : { ...self.failover, detail: term.verifyFailure.text };
}
