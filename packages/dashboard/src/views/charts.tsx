// The last hour of each member: requests, latency, lag and disk.
import type { Charts, MemberSeries } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { useAnswer } from '../api/use-answer.js';
import { Card, Empty, Heading, Loaded, seriesColour } from '../parts/basics.js';
import type { Text } from '../text/chinese.js';
import { clock, duration, rounded, size } from '../text/format.js';
import { t } from '../text/translate.js';

interface Measure {
  readonly field: Exclude<keyof MemberSeries, 'name'>;
  readonly title: Text;
  readonly format: (value: number) => string;
}

const MEASURES: readonly Measure[] = [
  { field: 'requestsPerSecond', title: 'Requests per second', format: rounded },
  { field: 'latencyMs', title: 'Latency of a linearizable read', format: duration },
  { field: 'lagEntries', title: 'Lag in log entries', format: rounded },
  { field: 'diskBytes', title: 'Database size on disk', format: size },
];

const HEIGHT = 200;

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
                <Chart key={measure.field} charts={charts} measure={measure} theme={theme} />
              ))}
            </div>
          )
        }
      </Loaded>
    </>
  );
}

/** A canvas knows no CSS variables, so an element resolves them. */
function resolveColour(element: HTMLElement, colour: string): string {
  element.style.color = colour;
  return getComputedStyle(element).color;
}

function optionsOf(
  box: HTMLElement,
  { members }: Charts,
  { format }: Measure,
  onCursor: (index?: number) => void,
): uPlot.Options {
  const grid = { stroke: resolveColour(box, 'var(--border)'), width: 1 };
  const axis = {
    stroke: resolveColour(box, 'var(--muted)'),
    font: `11px ${getComputedStyle(box).fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: box.clientWidth,
    height: HEIGHT,
    ms: 1,
    padding: [8, 24, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, sync: { key: 'store' } },
    scales: { y: { range: (_, __, max) => [0, Math.max(4, max * 1.15)] } },
    axes: [
      {
        ...axis,
        size: 28,
        space: 66,
        grid: { show: false },
        values: (_, times, __, ___, stepMs) => times.map((at) => clock(at).slice(0, stepMs < 60_000 ? 8 : 5)),
      },
      { ...axis, size: 58, space: 36, grid, values: (_, values) => values.map(format) },
    ],
    series: [
      {},
      ...members.map((_, index) => ({ stroke: resolveColour(box, seriesColour(index)), width: 1.75, points: { show: false } })),
    ],
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)] },
  };
}

function Chart({ charts, measure, theme }: { charts: Charts; measure: Measure; theme: string }): JSX.Element {
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number>();
  const columns = [charts.at, ...charts.members.map((member) => member[measure.field])] as unknown as uPlot.AlignedData;
  useEffect(() => {
    const element = box.current!;
    const made = new uPlot(optionsOf(element, charts, measure, setPointed), columns, element);
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [charts.members.length, theme]);
  useEffect(() => plot.current?.setData(columns), [charts]);
  const shown = Math.min(pointed ?? Number.POSITIVE_INFINITY, charts.at.length - 1);
  return (
    <Card title={t(measure.title)} aside={<span class="muted">{clock(charts.at[shown]!)}</span>}>
      <div class="body">
        <div class="chart" ref={box} role="img" aria-label={t(measure.title)} />
        <ul class="legend">
          {charts.members.map(({ name, [measure.field]: values }, index) => (
            <li key={name}>
              <i style={{ background: seriesColour(index) }} />
              {name}: <strong>{typeof values[shown] === 'number' ? measure.format(values[shown]) : '–'}</strong>
            </li>
          ))}
        </ul>
      </div>
    </Card>
  );
}
