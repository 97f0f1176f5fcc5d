// The top of the overview: is all well, what is wrong, since when, what is being done, and what should I do.

import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useFleet } from '../fleet.js';
import { Ago, Badge, Command, Fact } from '../parts/basics.js';
import { CauseDetails, CauseSummary } from '../parts/cause.js';
import { Icon } from '../parts/icon.js';
import { incidentLink } from '../route.js';
import type { Text } from '../text/chinese.js';
import { clausesOf, reasonOf, summaryOf, translated } from '../text/coded.js';
import { capitalised, clock, withoutCommand } from '../text/format.js';
import { conditionLook } from '../text/states.js';
import { t } from '../text/translate.js';
import { incidentOf, lostHostOf, nameOf, problemsOf, verdictOf, workOn } from '../verdict.js';

export function Summary(): JSX.Element {
  const { overview, isLive } = useFleet();
  const { tone, title } = verdictOf(overview);
  const [first, ...others] = problemsOf(overview);
  const lost = first && lostHostOf(overview, first.id);
  if (!isLive) return <h1 class="muted">{t('Last known state')}</h1>;
  return (
    <section class={`hero ${tone}`} aria-label={t('State')}>
      <div class="verdict">
        <Icon name={tone} />
        <div>
          <h1>{title}</h1>
          <p>
            {first === undefined ? (
              t('All {n} checks pass.', { n: overview.conditions.length })
            ) : first.rootCause ? (
              <CauseSummary {...first.rootCause} />
            ) : (
              capitalised(withoutCommand(reasonOf(first)))
            )}
          </p>
        </div>
      </div>
      {first && <CauseDetails of={first} advice="hidden" />}
      {lost?.loss && <Loss host={lost} {...lost.loss} />}
      {first && <Answers problem={first} loss={lost?.loss} />}
      {others.length > 0 && (
        <ul class="rows">
          {others.map((other) => (
            <li key={other.id}>
              <p class="grow">
                <strong>{nameOf(other)}</strong>{' '}
                <span class="muted">· {other.rootCause ? summaryOf(other.rootCause) : withoutCommand(reasonOf(other))}</span>
              </p>
              {other.next !== null && other.next !== first?.next && <Command text={other.next} host={other.nextOn} />}
              <Badge look={conditionLook(other)} />
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

type HostLoss = NonNullable<HealthCondition['loss']>;

function Loss({ host, ...loss }: HostLoss & { host: HealthCondition }): JSX.Element {
  return (
    <dl class="cause">
      <Fact name={t('Root cause')}>{t('{what} is down', { what: nameOf(host) })}</Fact>
      {loss.affected.length > 0 && <Fact name={t('Affected')}>{clausesOf(loss, 'affected').join(', ')}</Fact>}
      {loss.done.length > 0 && <Fact name={t('Done')}>{clausesOf(loss, 'done').join('; ')}</Fact>}
    </dl>
  );
}

const ADVICE: Partial<Record<HealthCondition['kind'], Text>> = { tls: 'Renew the certificate' };

function Answers({ problem, loss }: { problem: HealthCondition; loss: HostLoss | undefined }): JSX.Element {
  const { overview } = useFleet();
  const incident = incidentOf(overview, problem);
  const since = overview.since[problem.id] ?? incident?.onset;
  const next = problem.next ?? incident?.next;
  const { rootCause } = problem;
  const advice = rootCause
    ? translated(rootCause.nextStep, rootCause.coded?.nextStep)
    : loss && clausesOf(loss, 'left').join('; ');
  return (
    <dl class="facts answers">
      <Fact name={t('Since when')}>
        {since === undefined ? (
          t('Unknown')
        ) : (
          <>
            {clock(since)} · <Ago at={since} />
          </>
        )}
      </Fact>
      <Fact name={t('What is being done')}>
        {loss?.underWay.length ? (
          clausesOf(loss, 'underWay').join('; ')
        ) : incident === undefined ? (
          t(problem.expected ? 'Nothing: a maintenance, a stop or a start explains it' : 'No repair is running')
        ) : (
          <a href={incidentLink(incident.id)}>{workOn(overview, incident)}</a>
        )}
      </Fact>
      <Fact name={t('What you should do')}>
        {incident?.phase.kind === 'awaiting-approval' ? (
          <a class="button primary" href="#/approvals">
            {t('Review the plan')}
          </a>
        ) : advice !== undefined ? (
          capitalised(advice)
        ) : next === undefined ? (
          t(ADVICE[problem.kind] ?? 'Nothing for now')
        ) : (
          <Command text={next} host={problem.nextOn} />
        )}
      </Fact>
    </dl>
  );
}
