// Plots what was measured of an instance in the minutes before its incident.
import type { Incident } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { Chart, type Measure } from '../parts/chart.js';
import { duration, rounded, size } from '../text/format.js';
import { t } from '../text/translate.js';

type Sample = NonNullable<Incident['examination']>['samples'][number];

const MEASURES: readonly Measure<Exclude<keyof Sample, 'at'>>[] = [
  { field: 'memoryBytes', title: 'Private memory', format: size },
  { field: 'descriptors', title: 'Open files', format: rounded },
  { field: 'cpuPercent', title: 'CPU', format: (value) => `${rounded(value)} %` },
  { field: 'probeMs', title: 'Latency of the probe', format: duration },
  { field: 'errorsPerMinute', title: 'Logged errors per minute', format: rounded },
];

export function BeforeIncident({ incident, theme }: { incident: Incident; theme: string }): JSX.Element | null {
  const { subject, moments, examination } = incident;
  const charts = MEASURES.flatMap((measure) => {
    const samples = examination?.samples.filter((sample) => sample[measure.field] !== undefined) ?? [];
    const lines = [{ name: subject, values: samples.map((sample) => sample[measure.field] ?? null) }];
    return samples.length < 2 ? [] : [{ measure, lines, at: samples.map(({ at }) => at) }];
  });
  if (charts.length === 0) return null;
  return (
    <section class="stack" aria-label={t('Before the incident')}>
      <p>
        <strong>{t('Before the incident')}</strong> <span class="muted">· {t('The red line marks the onset.')}</span>
      </p>
      <div class="small-charts">
        {charts.map((chart) => (
          <Chart key={chart.measure.field} {...chart} theme={theme} markAt={moments.onset} />
        ))}
      </div>
    </section>
  );
}
