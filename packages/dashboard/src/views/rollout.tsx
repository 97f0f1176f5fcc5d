// The progress of this host's latest deploy, or of a restart.

import type { RolloutView } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { ActionButton } from '../parts/action-button.js';
import { Badge, Card, Notice } from '../parts/basics.js';
import { CauseDetails, CauseSummary } from '../parts/cause.js';
import { duration } from '../text/format.js';
import { type Look, ROLLOUTS } from '../text/states.js';
import { t } from '../text/translate.js';

const OUTCOMES: Readonly<Record<'done' | 'skipped' | 'failed', Look>> = {
  done: ['ok', 'Done'],
  skipped: ['plain', 'Skipped'],
  failed: ['bad', 'Failed'],
};

export function Rollout({ view }: { readonly view: RolloutView }): JSX.Element {
  const { revision, restartOf, by, phase, steps = [] } = view.rollout;
  const ended = steps.filter(({ outcome }) => outcome !== undefined).length;
  const isRunning = phase === 'applying' || phase === 'restoring';
  const current = isRunning ? steps.findIndex(({ outcome }) => outcome === undefined) : -1;
  const progress = t('{done} of {all} steps', { done: ended, all: steps.length });
  const title =
    restartOf === undefined ? t('Rollout of revision {n}', { n: revision }) : t('Restart of {name}', { name: restartOf });
  return (
    <Card title={title} aside={<Badge look={ROLLOUTS[phase]} />}>
      <div class="body stack">
        <div class="row spread">
          <span class="muted">
            {progress} · {t('Requested by {user}', { user: by })}
          </span>
          {phase === 'applying' && (
            <ActionButton
              label={t('Stop the rollout')}
              kind="small"
              question={t('Stop the rollout?')}
              action={{ kind: 'cancel-rollout' }}
            />
          )}
        </div>
        {isRunning && <progress max={Math.max(1, steps.length)} value={ended} aria-label={progress} />}
        {view.restraint !== undefined && <Notice tone="warn">{view.restraint}</Notice>}
      </div>
      <ol class="rows">
        {steps.map(({ action, subject, outcome, detail, lastWords, rootCause }, index) => (
          <li key={index}>
            <div class="grow">
              {action} <strong>{subject}</strong>
              <p class="muted">
                {index === current && view.waitingFor ? t('Waiting for {what}', { what: view.waitingFor }) : detail}
                {index === current &&
                  view.waitingFor &&
                  view.leftMs !== undefined &&
                  ` · ${t('at most {time} more', { time: duration(view.leftMs) })}`}
              </p>
              {rootCause && <CauseSummary {...rootCause} />}
              {rootCause && <CauseDetails of={{ rootCause }} />}
              {lastWords && <pre>{lastWords.join('\n')}</pre>}
            </div>
            <Badge look={outcome ? OUTCOMES[outcome] : index === current ? ['busy', 'Running'] : ['plain', 'Not reached']} />
          </li>
        ))}
      </ol>
    </Card>
  );
}
