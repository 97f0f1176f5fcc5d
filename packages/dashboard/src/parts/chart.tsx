// One measure over time, with a line for each member or instance.
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import type { Text } from '../text/chinese.js';
import { clock } from '../text/format.js';
import { t } from '../text/translate.js';
import { Card, seriesColour } from './basics.js';

export interface Measure<Field extends string = string> {
  readonly field: Field;
  readonly title: Text;
  readonly format: (value: number) => string;
}

interface ChartProps {
  readonly at: readonly number[];
  readonly lines: readonly { readonly name: string; readonly values: readonly (number | null)[] }[];
  readonly measure: Measure;
  readonly theme: string;
  /** A vertical line marks this time. */
  readonly markAt?: number;
}

const HEIGHT = 200;

function drawMark(plot: uPlot, at: number, colour: string): void {
  const { ctx, bbox } = plot;
  ctx.save();
  ctx.fillStyle = colour;
  ctx.fillRect(plot.valToPos(at, 'x', true), bbox.top, devicePixelRatio, bbox.height);
  ctx.restore();
}

/** A canvas knows no CSS variables, so an element resolves them. */
function resolveColour(element: HTMLElement, colour: string): string {
  element.style.color = colour;
  return getComputedStyle(element).color;
}

function optionsOf(
  box: HTMLElement,
  { lines, measure: { format }, markAt }: ChartProps,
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
    scales: {
      ...(markAt !== undefined && { x: { range: (_, min, max) => [Math.min(min, markAt), Math.max(max, markAt)] } }),
      y: { range: (_, __, max) => [0, Math.max(4, max * 1.15)] },
    },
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
      ...lines.map((_, index) => ({ stroke: resolveColour(box, seriesColour(index)), width: 1.75, points: { show: false } })),
    ],
    hooks: {
      draw: markAt === undefined ? [] : [(plot) => drawMark(plot, markAt, resolveColour(box, 'var(--bad)'))],
      setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)],
    },
  };
}

export function Chart(props: ChartProps): JSX.Element {
  const { at, lines, measure, theme } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number>();
  const columns = [at, ...lines.map(({ values }) => values)] as unknown as uPlot.AlignedData;
  useEffect(() => {
    const element = box.current!;
    const made = new uPlot(optionsOf(element, props, setPointed), columns, element);
    const observer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    observer.observe(element);
    plot.current = made;
    return () => {
      observer.disconnect();
      made.destroy();
    };
  }, [lines.length, theme, props.markAt]);
  useEffect(() => plot.current?.setData(columns), [at]);
  const shown = Math.min(pointed ?? Number.POSITIVE_INFINITY, at.length - 1);
  return (
    <Card title={t(measure.title)} aside={<span class="muted">{clock(at[shown]!)}</span>}>
      <div class="body">
        <div class="chart" ref={box} role="img" aria-label={t(measure.title)} />
        <ul class="legend">
          {lines.map(({ name, values }, index) => (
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
