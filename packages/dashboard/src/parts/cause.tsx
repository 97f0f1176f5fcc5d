// A root cause or a notice, with its evidence and the next step.

import { type AccountRow, accountOf, accountRows, type Recorded, tellsOfFailure } from '@reknit/health';
import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { componentLink } from '../route.js';
import { summaryOf, translated } from '../text/coded.js';
import { agentTime, capitalised } from '../text/format.js';
import { t } from '../text/translate.js';
import { logsErrors } from '../verdict.js';
import { Ago, Card, Fact } from './basics.js';

type RootCause = NonNullable<HealthCondition['rootCause']>;

/** A newer agent may name another source. */
const SOURCES = ['log', 'differs', 'probe', 'change', 'waiting', 'unchecked', 'system', 'history', 'database', 'driver'] as const;

function labelOf(source: string): string {
  const known = SOURCES.find((each) => each === source);
  return known === undefined ? source : t(known);
}

interface DetailsProps extends Pick<RootCause, 'chain' | 'coded'> {
  readonly rows: readonly AccountRow[];
  readonly nextStep?: string | undefined;
}

function Details({ rows, nextStep, coded, chain = [] }: DetailsProps): JSX.Element {
  return (
    <dl class="cause">
      {chain.map((link) => (
        <Fact key={link.subject} name={`${link.subject} · ${link.host}`}>
          {translated(link.text, link)}
        </Fact>
      ))}
      {rows.map(({ source, text, ...row }, index) => (
        <Fact key={index} name={labelOf(source)}>
          {source === 'log' ? <code>{translated(text, row)}</code> : translated(text, row)}
        </Fact>
      ))}
      {nextStep !== undefined && <Fact name={t('to fix')}>{translated(nextStep, coded?.nextStep)}</Fact>}
    </dl>
  );
}

/** The chain, the base facts and the evidence. */
export function CauseDetails({ of, advice }: { of: Recorded; advice?: 'hidden' }): JSX.Element | null {
  const account = accountOf(of);
  const rows = accountRows(account, agentTime());
  if (account.rootCause === undefined && rows.length === 0) return null;
  return <Details {...account.rootCause} rows={rows} nextStep={advice ? undefined : account.rootCause?.nextStep} />;
}

export function CauseSummary(cause: RootCause): JSX.Element {
  return (
    <>
      <b>{capitalised(summaryOf(cause))}</b>{' '}
      <span class="tag plain">{t(cause.confidence === 'confirmed' ? 'confirmed' : 'likely')}</span>
    </>
  );
}

export function Cause({ of }: { of: Recorded }): JSX.Element | null {
  const { rootCause, facts } = accountOf(of);
  if ((rootCause ?? facts) === undefined) return null;
  return (
    <>
      <p>
        {rootCause ? (
          <CauseSummary {...rootCause} />
        ) : (
          <b>{t(tellsOfFailure(facts) ? 'What it reports' : 'The cause is unknown')}</b>
        )}
      </p>
      <CauseDetails of={of} />
    </>
  );
}

export function CauseCard({ of }: { of: Recorded }): JSX.Element | null {
  const { rootCause, facts } = accountOf(of);
  if ((rootCause ?? facts) === undefined) return null;
  return (
    <Card title={t('Root cause')}>
      <div class="body stack">
        <Cause of={of} />
      </div>
    </Card>
  );
}

export function Notices({ conditions, weak }: { conditions: readonly HealthCondition[]; weak?: 'hidden' }): JSX.Element | null {
  const notices = conditions.flatMap((condition) =>
    (condition.notices ?? []).filter(
      ({ kind, isWeak }) => !isWeak || weak !== 'hidden' || (kind === 'error-surge' && logsErrors(condition)),
    ),
  );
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
          <Details {...notice} rows={notice.evidence} />
        </div>
      ))}
    </Card>
  );
}
