// A histogram of durations for prom-client's registry. Its own histogram turns each bound into a string at every observation, which
// cost a twentieth of an idle member's time.
import type { Millis } from '@reknit/base';
import type { Metric, Registry } from 'prom-client';

const MS_PER_SECOND = 1000;

type Labels = Readonly<Record<string, string>>;
export type Meter = (took: Millis) => void;

interface Series {
  readonly labels: Labels;
  /** The counts are not cumulative. The last one is for what took longer than every bound. */
  readonly counts: number[];
  sum: number;
}

/**
 * Returns a function that begins the series with these labels. Call it once for each.
 * @param bounds in seconds, rising
 */
export function histogram(
  registry: Registry,
  name: string,
  help: string,
  bounds: readonly number[],
  labelNames: readonly string[] = [],
): (labels: Labels) => Meter {
  const all: Series[] = [];
  const get = () => ({ name, help, type: 'histogram', values: all.flatMap((series) => samplesOf(name, bounds, series)) });
  // The registry and the generated reference need no more of a metric than this.
  registry.registerMetric({ name, help, type: 'histogram', labelNames, get } as unknown as Metric);
  return (labels) => {
    const series: Series = { labels, counts: [0, ...bounds.map(() => 0)], sum: 0 };
    all.push(series);
    return (took) => {
      const seconds = took / MS_PER_SECOND;
      let bucket = 0;
      while (bucket < bounds.length && seconds > bounds[bucket]!) bucket++;
      series.counts[bucket]!++;
      series.sum += seconds;
    };
  };
}

function samplesOf(name: string, bounds: readonly number[], { labels, counts, sum }: Series): readonly object[] {
  let total = 0;
  const buckets = counts.map((count, at) => {
    total += count;
    return { metricName: `${name}_bucket`, labels: { le: bounds[at] ?? '+Inf', ...labels }, value: total };
  });
  return [...buckets, { metricName: `${name}_sum`, labels, value: sum }, { metricName: `${name}_count`, labels, value: total }];
}
