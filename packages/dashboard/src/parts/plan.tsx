// A repair plan, what it may lose, and the buttons that decide on it.

import type { Incident } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useFleet } from '../fleet.js';
import { bestCauseOf } from '../outages.js';
import { translated } from '../text/coded.js';
import { clock, duration } from '../text/format.js';
import { t } from '../text/translate.js';
import { ActionButton } from './action-button.js';
import { Fact, Notice } from './basics.js';

/** The plan stays on offer, because the program may need its restart once the cause is removed. */
function Caveat({ incident }: { incident: Incident }): JSX.Element | null {
  const cause = bestCauseOf(incident);
  const first = incident.plan?.steps.find(({ skipped }) => skipped === undefined);
  if (incident.phase.kind !== 'awaiting-approval' || first?.action !== 'restart') return null;
  if (cause === undefined || cause.restartCures || cause.name === 'new-error') return null;
  return (
    <Notice tone="warn">
      <span>
        {t('A restart does not remove this cause. First: {step}', { step: translated(cause.nextStep, cause.coded?.nextStep) })}
      </span>
    </Notice>
  );
}

export function Plan({ incident }: { incident: Incident }): JSX.Element | null {
  const { plan } = incident;
  if (plan === undefined) return null;
  return (
    <>
      <Caveat incident={incident} />
      <ol class="plan">
        {plan.steps.map(({ text, rung = 0, skipped, ...step }, index) => (
          <li key={index} class={skipped === undefined ? '' : 'muted'}>
            {index > 0 && rung !== (plan.steps[index - 1]?.rung ?? 0) && <span class="muted">{t('If that fails:')} </span>}
            {translated(text, step)}{' '}
            {skipped !== undefined && t('(skipped: {reason})', { reason: translated(skipped, step.coded?.skipped) })}
          </li>
        ))}
      </ol>
      <dl class="facts boxed">
        <Fact name={t('May lose')}>
          <strong>{translated(plan.expectedLoss, plan.coded?.expectedLoss)}</strong>
        </Fact>
        <Fact name={t('Affects')}>{translated(plan.blastRadius, plan.coded?.blastRadius)}</Fact>
        <Fact name={t('Takes about')}>{duration(plan.expectedDurationMs)}</Fact>
      </dl>
    </>
  );
}

export function Decision({ incident }: { incident: Incident }): JSX.Element | null {
  const { session } = useFleet();
  const { id, subject: name, phase } = incident;
  if (phase.kind !== 'awaiting-approval') return null;
  return (
    <div class="row">
      <ActionButton
        label={t('Approve')}
        kind="primary"
        question={t('Carry out this plan for {name}?', { name })}
        action={{ kind: 'approve', id, fingerprint: phase.fingerprint }}
      >
        <Plan incident={incident} />
      </ActionButton>
      <ActionButton
        label={t('Reject')}
        kind="danger"
        question={t('Reject the plan for {name}?', { name })}
        action={(fields) => ({ kind: 'reject', id, reason: String(fields.get('reason')) })}
      >
        <p>{t('Reknit will not repair it. It still recognises and verifies a manual repair.')}</p>
        <label>
          {t('Reason')}
          <input name="reason" required maxLength={200} />
        </label>
      </ActionButton>
      <span class="muted">
        {t('Plan {plan} is valid until {time}.', { plan: phase.fingerprint, time: clock(phase.expiresAt) })}{' '}
        {!session.canAct && t('This link is read-only, so it cannot decide.')}
      </span>
    </div>
  );
}
