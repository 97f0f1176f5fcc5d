// The last hour of each member: requests, latency, lag and disk.
import type { MemberSeries } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useAnswer } from '../api/use-answer.js';
import { Empty, Heading, Loaded } from '../parts/basics.js';
import { Chart, type Measure } from '../parts/chart.js';
import { duration, rounded, size } from '../text/format.js';
import { t } from '../text/translate.js';

const MEASURES: readonly Measure<Exclude<keyof MemberSeries, 'name'>>[] = [
  { field: 'requestsPerSecond', title: 'Requests per second', format: rounded },
  { field: 'latencyMs', title: 'Latency of a linearizable read', format: duration },
  { field: 'lagEntries', title: 'Lag in log entries', format: rounded },
  { field: 'diskBytes', title: 'Database size on disk', format: size },
];

export function ChartsView({ theme }: { theme: string }): JSX.Element {
  const answer = useAnswer('GET /api/store/charts', {}, { everyMs: 5000 });
  return (
    <>
      <Heading title={t('Charts')} about={t('Each member over the last hour, or since the agent started.')} />
      <Loaded answer={answer}>
        {(charts) =>
          charts.at.length < 2 || charts.members.length === 0 ? (
            <div class="card">
              <Empty icon="charts" title={t('No measurements yet')} />
            </div>
          ) : (
            <div class="columns">
              {MEASURES.map((measure) => (
                <Chart
                  key={measure.field}
                  at={charts.at}
                  lines={charts.members.map((member) => ({ name: member.name, values: member[measure.field] }))}
                  measure={measure}
                  theme={theme}
                />
              ))}
            </div>
          )
        }
      </Loaded>
    </>
  );
}
