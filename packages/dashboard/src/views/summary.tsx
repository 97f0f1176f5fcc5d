// The top of the overview: is all well, what is wrong, since when, what is being done, and what should I do.
import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useFleet } from '../fleet.js';
import { Ago, Badge, Command, Fact } from '../parts/basics.js';
import { Icon } from '../parts/icon.js';
import { incidentLink } from '../route.js';
import { capitalised, clock, withoutCommand } from '../text/format.js';
import { CONDITIONS, WORK } from '../text/states.js';
import { t } from '../text/translate.js';
import { incidentOf, nameOf, problemsOf, verdictOf } from '../verdict.js';

export function Summary(): JSX.Element {
  const { overview, isLive } = useFleet();
  const { tone, title } = verdictOf(overview);
  const [first, ...others] = problemsOf(overview);
  if (!isLive) return <h1 class="muted">{t('Last known state')}</h1>;
  return (
    <section class={`hero ${tone}`} aria-label={t('State')}>
      <div class="verdict">
        <Icon name={tone} />
        <div>
          <h1>{title}</h1>
          <p>
            {first === undefined
              ? t('All {n} checks pass.', { n: overview.conditions.length })
              : capitalised(withoutCommand(first.reason))}
          </p>
        </div>
      </div>
      {first && <Answers problem={first} />}
      {others.length > 0 && (
        <ul class="rows">
          {others.map((other) => (
            <li key={other.id}>
              <p class="grow">
                <strong>{nameOf(other)}</strong> <span class="muted">· {withoutCommand(other.reason)}</span>
              </p>
              {other.next !== null && other.next !== first?.next && <Command text={other.next} host={other.nextOn} />}
              <Badge look={CONDITIONS[other.state]} />
            </li>
          ))}
        </ul>
      )}
    </section>
  );
}

function Answers({ problem }: { problem: HealthCondition }): JSX.Element {
  const { overview } = useFleet();
  const incident = incidentOf(overview, problem);
  const since = overview.since[problem.id] ?? incident?.onset;
  const next = problem.next ?? incident?.next;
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
        {incident === undefined ? (
          t(problem.expected ? 'Nothing: a maintenance, a stop or a start explains it' : 'No repair is running')
        ) : (
          <a href={incidentLink(incident.id)}>
            {t(
              incident.verdict === 'fenced' && incident.phase.kind === 'detected'
                ? '{name} starts again when the store confirms its host'
                : WORK[incident.phase.kind],
              { name: incident.subject },
            )}
          </a>
        )}
      </Fact>
      <Fact name={t('What you should do')}>
        {incident?.phase.kind === 'awaiting-approval' ? (
          <a class="button primary" href="#/approvals">
            {t('Review the plan')}
          </a>
        ) : next === undefined ? (
          t('Nothing for now')
        ) : (
          <Command text={next} host={problem.nextOn} />
        )}
      </Fact>
    </dl>
  );
}
