// The hash ring of a keyspace. Each member has a track, and each shard a spoke at its place on the ring, with a dot for each replica.
import type { KeyspaceView, ShardView } from '@reknit/operations/dashboard-api';
import type { JSX } from 'preact';
import { seriesColour } from '../parts/basics.js';
import { ringCaption } from '../text/ring-caption.js';
import { t } from '../text/translate.js';

const INNER = 84;
const OUTER = 168;
const LABELS = 196;
/** The part of a turn that a label needs. 64 of them fit. */
const LABEL_TURN = 1 / 70;

const pointAt = (turn: number, radius: number): [number, number] => [
  Math.sin(turn * 2 * Math.PI) * radius,
  -Math.cos(turn * 2 * Math.PI) * radius,
];

/** Pushes sorted places apart until their labels do not overlap. */
function spread(places: readonly number[]): number[] {
  const turns = [...places];
  for (let round = 0; round < 200; round++)
    for (const index of turns.keys()) {
      const next = (index + 1) % turns.length;
      const overlap = Math.max(0, LABEL_TURN - (turns[next]! - turns[index]! + (next === 0 ? 1 : 0)));
      turns[index]! -= overlap / 2;
      turns[next]! += overlap / 2;
    }
  return turns;
}

export function Ring({ keyspace, members }: { keyspace: KeyspaceView; members: readonly string[] }): JSX.Element {
  const shards = keyspace.shards.toSorted((a, b) => a.position - b.position);
  const labels = spread(shards.map(({ position }) => position));
  const gap = (OUTER - INNER) / Math.max(2, members.length - 1);
  const radiusOf = (member: string): number => OUTER - members.indexOf(member) * gap;
  const dot = Math.min(5, gap / 2);
  const spoke = ({ index, position, members: holders, leader, unavailable, move }: ShardView, order: number): JSX.Element => {
    const [x, y] = pointAt(labels[order]!, LABELS);
    const path =
      move?.to && `M${pointAt(position, move.from ? radiusOf(move.from) : INNER - 12)}L${pointAt(position, radiusOf(move.to))}`;
    return (
      <g key={index}>
        <path
          class="spoke"
          d={`M${pointAt(position, INNER - 10)}L${pointAt(position, OUTER + 10)}L${pointAt(labels[order]!, LABELS - 10)}`}
        />
        {path && <path class="move" d={path} />}
        {[...new Set([...holders, ...(move?.to ? [move.to] : [])])].map((member) => {
          const [cx, cy] = pointAt(position, radiusOf(member));
          const kind = unavailable.includes(member)
            ? 'lost'
            : member === move?.to
              ? 'arriving'
              : member === leader
                ? 'leads'
                : '';
          return (
            <circle
              key={member}
              class={`replica ${kind}`}
              cx={cx}
              cy={cy}
              r={kind === '' ? dot * 0.8 : dot}
              style={{ color: seriesColour(members.indexOf(member)) }}
            />
          );
        })}
        <text x={x} y={y}>
          {index}
        </text>
      </g>
    );
  };
  return (
    <svg class="ring" viewBox="-210 -210 420 420" role="img" aria-label={t('Hash ring of {name}', { name: keyspace.name })}>
      {members.map((member, index) => (
        <circle key={member} class="track" r={radiusOf(member)} style={{ stroke: seriesColour(index) }} />
      ))}
      {shards.map(spoke)}
      <text class="total" y={-8}>
        {shards.length}
      </text>
      <text y={18}>{ringCaption(shards.length, keyspace.replicas)}</text>
    </svg>
  );
}
