// The button that rolls back to a revision. Its dialog shows the agent's plan, and only that plan can be confirmed.

import type { ChangePlan } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { useAnswer } from '../api/use-answer.js';
import { useFleet } from '../fleet.js';
import { Dialog } from '../parts/action-button.js';
import { Command, Loaded, Notice } from '../parts/basics.js';
import { translated } from '../text/coded.js';
import { CHANGE_KINDS, STEP_ACTIONS } from '../text/states.js';
import { t } from '../text/translate.js';

interface Props {
  readonly revision: number;
  readonly isOfFleet: boolean;
}

export function RollBack(props: Props): JSX.Element | null {
  const { session, isLive } = useFleet();
  const [isOpen, setOpen] = useState(false);
  if (!session.canAct) return null;
  return (
    <>
      <button type="button" class="small" disabled={!isLive} onClick={() => setOpen(true)}>
        {t('Roll back')}
      </button>
      {isOpen && <Question {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function Question({ revision, isOfFleet, onClose }: Props & { readonly onClose: () => void }): JSX.Element {
  const { act } = useFleet();
  const [fleet, setFleet] = useState(isOfFleet);
  // The plan is not refreshed, so that nobody confirms one that has changed under the pointer.
  const answer = useAnswer('GET /api/rollback-plan', { revision, fleet: `${fleet}` });
  const plan = answer.value;
  const isPossible = plan !== undefined && plan.refusals.length === 0 && plan.changes.length > 0;
  const confirm = (): void => void act({ kind: 'rollback', revision, ...(fleet && { fleet }), fingerprint: plan!.fingerprint });
  const children = (
    <>
      <p>
        {fleet
          ? t('This applies all components of that revision, not only this one.')
          : t('This applies all components of that revision on this host, not only this one.')}
      </p>
      {isOfFleet && (
        <label>
          {t('Hosts')}
          <select onChange={(event) => setFleet(event.currentTarget.value === 'all')}>
            <option value="all">{t('All hosts, in one rollout')}</option>
            <option value="own">{t('Only this host')}</option>
          </select>
        </label>
      )}
      <Loaded answer={answer}>{(value) => <Plan {...value} />}</Loaded>
      {plan?.refusals.some(({ kind }) => kind === 'unconfirmed') && (
        <Command text={`reknit rollback ${revision}${fleet ? ' --fleet' : ''}`} />
      )}
    </>
  );
  const asked = { label: t('Roll back'), question: t('Roll back to revision {n}?', { n: revision }), children };
  return <Dialog asked={asked} onConfirm={isPossible ? confirm : undefined} onClose={onClose} />;
}

function Plan({ changes, settings, releases, steps = [], warnings, refusals, behind }: ChangePlan): JSX.Element {
  const unset = t('not set');
  return (
    <div class="stack change-plan">
      {[...refusals, ...warnings].map((each, at) => (
        <Notice key={at} tone={at < refusals.length ? 'bad' : 'warn'}>
          {translated(each.text, each)}
        </Notice>
      ))}
      {behind.map(({ host, reason }) => (
        <Notice key={host} tone="warn">
          {t('Host {name} is left out for now: {reason}', { name: host, reason })}
        </Notice>
      ))}
      {changes.length + refusals.length === 0 && <p>{t('Nothing would change.')}</p>}
      <ul>
        {changes.map(({ component, kind, causes, instances }, at) => (
          <li key={at}>
            <strong>{component}</strong> {t(CHANGE_KINDS[kind])} {instances && `${instances.from} → ${instances.to}`}{' '}
            {causes.length > 0 && <code>{causes.join(', ')}</code>}
          </li>
        ))}
        {settings.map(({ component, field, from = unset, to = unset, hosts }, at) => (
          <li key={`setting ${at}`}>
            <strong>{component}</strong> <code>{field}</code> {from} → {to} {hosts && `(${hosts.join(', ')})`}
          </li>
        ))}
        {releases.map(
          ({ component, name, path, from }) =>
            from?.path !== path && (
              <li key={component}>
                <strong>{component}</strong> {t('Release')} {from?.name} → {name}
              </li>
            ),
        )}
      </ul>
      {steps.length > 0 && (
        <ol aria-label={t('Steps')}>
          {steps.map(({ action, subject }, at) => (
            <li key={at}>{t(STEP_ACTIONS[action], { name: subject })}</li>
          ))}
        </ol>
      )}
    </div>
  );
}
