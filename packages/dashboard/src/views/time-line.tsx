// The four stages of an incident, each with what happened in it.

import type { Incident } from '@reknit/operations/dashboard-api';
import type { ComponentChildren, JSX } from 'preact';
import { Card } from '../parts/basics.js';
import { Icon } from '../parts/icon.js';
import { incidentLink } from '../route.js';
import type { Text } from '../text/chinese.js';
import { translated } from '../text/coded.js';
import { clock, duration, rounded } from '../text/format.js';
import type { Tone } from '../text/states.js';
import { t } from '../text/translate.js';
import { isFailover } from './election.js';

type PhaseKind = Incident['phase']['kind'];

interface Stage {
  readonly name: Text;
  readonly phases: readonly PhaseKind[];
  readonly Content: (incident: Incident) => ComponentChildren;
}

const RUNS_SHOWN = 6;

const STAGES: readonly Stage[] = [
  { name: 'Detect', phases: ['suspected', 'detected'], Content: Detection },
  { name: 'Diagnose', phases: ['diagnosed', 'planned'], Content: Diagnosis },
  { name: 'Recover', phases: ['awaiting-approval', 'recovering', 'escalated', 'rejected'], Content: Recovery },
  { name: 'Verify', phases: ['verifying', 'resolved'], Content: Verification },
];

const CURRENT: Partial<Record<PhaseKind, Tone>> = {
  resolved: 'ok',
  escalated: 'bad',
  rejected: 'bad',
  'awaiting-approval': 'warn',
};

export function TimeLine({ incident }: { incident: Incident }): JSX.Element {
  const { history, phase, moments } = incident;
  const current = STAGES.findIndex(({ phases }) => phases.includes(phase.kind));
  return (
    <Card title={t('Time line')}>
      <ol class="body stages">
        {STAGES.map(({ name, phases, Content }, index) => {
          const began = history.find((entry) => phases.includes(entry.phase))?.at;
          const isPassed = began !== undefined && index < current;
          const tone = index === current ? (CURRENT[phase.kind] ?? 'busy') : isPassed ? 'ok' : 'plain';
          return (
            <li key={name} aria-current={index === current ? 'step' : undefined}>
              <span class={`mark ${tone}`}>
                <Icon name={tone} />
              </span>
              <div class="grow">
                <div class="row spread">
                  <h3>{t(name)}</h3>
                  <span class="muted">
                    {began === undefined
                      ? t(index < current ? 'Skipped' : 'Not reached')
                      : `${clock(began)} · +${duration(began - moments.onset)}`}
                  </span>
                </div>
                <Content {...incident} />
              </div>
            </li>
          );
        })}
      </ol>
    </Card>
  );
}

const VOTES: Readonly<Record<Incident['observers'][number]['vote'], Text>> = {
  up: '{name} saw it up',
  down: '{name} saw it down',
  stale: '{name} had no recent view of it',
};

function Detection({ cause, observers, request }: Incident): JSX.Element {
  return (
    <>
      <p>
        {cause.kind === 'root' ? (
          translated(cause.evidence, cause)
        ) : (
          <a href={incidentLink(cause.id)}>{t('It follows from an earlier incident')}</a>
        )}
      </p>
      {request && <p class="muted">{t('Requested by {user}', { user: request.by })}</p>}
      {observers.length > 0 && <p class="muted">{observers.map(({ name, vote }) => t(VOTES[vote], { name })).join(' · ')}</p>}
    </>
  );
}

function Diagnosis(incident: Incident): ComponentChildren {
  const { diagnosis, kept } = incident;
  if (isFailover(incident))
    return (
      <p>
        <strong>{t('Election')}</strong> <span class="muted">{kept?.[0]?.text}</span>
      </p>
    );
  return (
    diagnosis && (
      <p>
        <strong>{diagnosis.verdict}</strong>{' '}
        <span class="muted">{t('{n} % confidence', { n: rounded(diagnosis.confidence * 100) })}</span>
      </p>
    )
  );
}

function Result({ tone, name, children }: { tone: Tone; name: string; children: ComponentChildren }): JSX.Element {
  return (
    <p class="result">
      <span class={`mark ${tone}`}>
        <Icon name={tone} />
      </span>
      <span>
        <strong>{name}</strong> <span class="muted">{children}</span>
      </span>
    </p>
  );
}

function Recovery({ runs, approval, phase }: Incident): JSX.Element {
  return (
    <>
      {phase.kind === 'awaiting-approval' && <p>{t('Needs approval')}</p>}
      {approval && <p>{t('Approved by {user}', { user: approval.by })}</p>}
      {runs.slice(-RUNS_SHOWN).map(({ action, attempt, startedAt, endedAt, outcome, detail, ...run }) => (
        <Result
          key={`${action}${startedAt}`}
          name={action}
          tone={outcome === undefined ? 'busy' : outcome === 'succeeded' ? 'ok' : 'bad'}
        >
          {[
            t('attempt {n}', { n: attempt }),
            outcome !== undefined && outcome !== 'succeeded' && t(outcome === 'failed' ? 'Failed' : 'Interrupted'),
            endedAt !== undefined && duration(endedAt - startedAt),
            detail && translated(detail, run),
          ]
            .filter(Boolean)
            .join(' · ')}
        </Result>
      ))}
      {phase.kind === 'rejected' && <p>{t('Rejected by {user}', { user: phase.by })}</p>}
    </>
  );
}

function Verification({ readings, phase }: Incident): JSX.Element {
  const latest = new Map(readings.map((reading) => [reading.check, reading]));
  return (
    <>
      {[...latest.values()].map(({ check, ok, detail, ...coded }) => (
        <Result key={check} name={check} tone={ok ? 'ok' : 'warn'}>
          {translated(detail, coded)}
        </Result>
      ))}
      {phase.kind === 'resolved' && phase.by !== 'engine' && (
        <p>{t(phase.by === 'operator' ? 'An operator has repaired it.' : 'It recovered by itself.')}</p>
      )}
    </>
  );
}
