// A root cause or a notice, with its evidence and the next step.

import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { componentLink } from '../route.js';
import { summaryOf, translated } from '../text/coded.js';
import { capitalised } from '../text/format.js';
import { t } from '../text/translate.js';
import { Ago, Card, Fact } from './basics.js';

type RootCause = NonNullable<HealthCondition['rootCause']>;

/** A newer agent may name another source. */
const SOURCES: readonly string[] = ['log', 'probe', 'system', 'history', 'database', 'driver'];

export function CauseDetails({
  evidence,
  nextStep,
  coded,
  chain = [],
}: Pick<RootCause, 'chain' | 'evidence' | 'coded'> & { nextStep?: string }): JSX.Element {
  return (
    <dl class="cause">
      {chain.map((link) => (
        <Fact key={link.subject} name={`${link.subject} · ${link.host}`}>
          {translated(link.text, link)}
        </Fact>
      ))}
      {evidence.map(({ source, text, ...fact }, index) => (
        <Fact key={index} name={SOURCES.includes(source) ? t(source) : source}>
          {source === 'log' ? <code>{translated(text, fact)}</code> : translated(text, fact)}
        </Fact>
      ))}
      {nextStep !== undefined && <Fact name={t('to fix')}>{translated(nextStep, coded?.nextStep)}</Fact>}
    </dl>
  );
}

export function CauseSummary(cause: RootCause): JSX.Element {
  return (
    <>
      <b>{capitalised(summaryOf(cause))}</b>{' '}
      <span class="tag plain">{t(cause.confidence === 'confirmed' ? 'confirmed' : 'likely')}</span>
    </>
  );
}

export function Cause({ rootCause }: { rootCause: RootCause | undefined }): JSX.Element | null {
  if (rootCause === undefined) return null;
  return (
    <>
      <p>
        <CauseSummary {...rootCause} />
      </p>
      <CauseDetails {...rootCause} />
    </>
  );
}

export function CauseCard({ rootCause }: { rootCause: RootCause | undefined }): JSX.Element | null {
  if (rootCause === undefined) return null;
  return (
    <Card title={t('Root cause')}>
      <div class="body stack">
        <Cause rootCause={rootCause} />
      </div>
    </Card>
  );
}

export function Notices({ conditions, weak }: { conditions: readonly HealthCondition[]; weak?: 'hidden' }): JSX.Element | null {
  const notices = conditions
    .flatMap((condition) => condition.notices ?? [])
    .filter(({ isWeak }) => !(isWeak && weak === 'hidden'));
  if (notices.length === 0) return null;
  return (
    <Card title={t('Notices')}>
      {notices.map((notice) => (
        <div key={`${notice.subject} ${notice.kind}`} class="body stack">
          <p>
            <a href={componentLink(notice.subject)}>{notice.subject}</a>: <strong>{summaryOf(notice)}</strong>{' '}
            <span class="muted">
              · <Ago at={notice.since} />
            </span>
          </p>
          <CauseDetails {...notice} />
        </div>
      ))}
    </Card>
  );
}
