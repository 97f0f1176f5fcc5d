// The scheduled jobs, each with its last and its next run.
import type { HealthCondition } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useFleet } from '../fleet.js';
import { ActionButton } from '../parts/action-button.js';
import { Badge, Card } from '../parts/basics.js';
import type { Text } from '../text/chinese.js';
import { reasonOf } from '../text/coded.js';
import { ago, capitalised, dateAndClock } from '../text/format.js';
import { CONDITIONS } from '../text/states.js';
import { t } from '../text/translate.js';

type Figures = NonNullable<HealthCondition['schedule']>;

const LAST_RUNS: Readonly<Record<NonNullable<Figures['last']>['outcome'], Text>> = {
  succeeded: 'Last run: succeeded on {host}, {time}',
  failed: 'Last run: failed on {host}, {time}',
  'timed-out': 'Last run: timed out on {host}, {time}',
  stopped: 'Last run: stopped on {host}, {time}',
  unknown: 'Last run: unknown outcome on {host}, {time}',
  missed: 'Last run: missed, {time}',
};

/** The expression may be in another zone than the browser. */
const ownZone = (): string => Intl.DateTimeFormat().resolvedOptions().timeZone;

export function Schedules(): JSX.Element | null {
  const jobs = useFleet().overview.conditions.filter(({ schedule }) => schedule !== undefined);
  if (jobs.length === 0) return null;
  return (
    <Card title={t('Scheduled jobs')}>
      <ul class="rows">
        {jobs.map((condition) => (
          <Job key={condition.id} condition={condition} />
        ))}
      </ul>
    </Card>
  );
}

function Job({ condition }: { condition: HealthCondition }): JSX.Element {
  const { name, state, code } = condition;
  const { cron, timeZone, last, nextAt } = condition.schedule!;
  return (
    <li>
      <div class="grow">
        <strong>{name}</strong> <code>{cron}</code> <span class="muted">{timeZone}</span>
        <p class="muted">
          {last === null ? t('No run yet') : t(LAST_RUNS[last.outcome], { host: last.host, time: ago(last.endedAt) })}
        </p>
        {nextAt !== null && <p class="muted">{t('Next run: {time}', { time: `${dateAndClock(nextAt)} (${ownZone()})` })}</p>}
        {code !== 'schedule.idle' && <p>{capitalised(reasonOf(condition))}</p>}
      </div>
      <Badge look={CONDITIONS[state]} />
      <ActionButton
        label={t('Run now')}
        name={`${t('Run now')}: ${name}`}
        question={t('Run {name} now', { name })}
        kind="small"
        action={{ kind: 'run-job', job: name }}
      />
    </li>
  );
}
