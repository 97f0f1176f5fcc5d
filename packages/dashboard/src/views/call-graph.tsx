// Who calls whom, with the path of each failure marked.
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { type CallEdge, type CallNode, layOutCalls } from '../call-layout.js';
import { useFleet } from '../fleet.js';
import { Card } from '../parts/basics.js';
import { componentLink } from '../route.js';
import { CONDITIONS } from '../text/states.js';
import { t } from '../text/translate.js';

const BOX = { width: 160, height: 48 };
const STEPS = { right: { x: 230, y: 68 }, down: { x: 176, y: 88 } };
/** Smaller text cannot be read, so a wider graph scrolls. */
const SCALE_MIN = 0.6;
const MARGIN = 14;
/** Names have a font of fixed width, so this many fit. */
const NAME_CHARACTERS_MAX = 17;

/** Related names often differ only at their end. */
const shortened = (name: string): string => (name.length > NAME_CHARACTERS_MAX ? `${name.slice(0, 8)}…${name.slice(-8)}` : name);

/** Calls run to the right, or downwards where that does not fit. */
type Direction = 'right' | 'down';

const cornerOf = ({ column, row }: CallNode, direction: Direction): { x: number; y: number } => ({
  x: MARGIN + (direction === 'right' ? column : row) * STEPS[direction].x,
  y: MARGIN + (direction === 'right' ? row : column) * STEPS[direction].y,
});

const sizeOf = (nodes: readonly CallNode[], direction: Direction): { width: number; height: number } => ({
  width: Math.max(...nodes.map((node) => cornerOf(node, direction).x)) + BOX.width + MARGIN,
  height: Math.max(...nodes.map((node) => cornerOf(node, direction).y)) + BOX.height + MARGIN,
});

export function CallGraph(): JSX.Element | null {
  const { nodes, edges } = layOutCalls(useFleet().overview.conditions);
  const frame = useRef<HTMLDivElement>(null);
  const [room, setRoom] = useState(Number.POSITIVE_INFINITY);
  useEffect(() => {
    const observer = new ResizeObserver(([entry]) => setRoom(entry!.contentRect.width));
    if (frame.current !== null) observer.observe(frame.current);
    return () => observer.disconnect();
  }, [edges.length > 0]);
  if (edges.length === 0) return null;
  const direction = sizeOf(nodes, 'right').width > Math.max(room, sizeOf(nodes, 'down').width) ? 'down' : 'right';
  const { width, height } = sizeOf(nodes, direction);
  const scale = Math.min(1, Math.max(SCALE_MIN, room / width));
  return (
    <Card title={t('Who calls whom')}>
      <div class="body call-graph" ref={frame}>
        <svg width={width * scale} height={height * scale} viewBox={`0 0 ${width} ${height}`}>
          <title>{t('Who calls whom')}</title>
          {edges.map((edge) => (
            <Arrow key={`${edge.from.condition.id} ${edge.to.condition.id}`} {...edge} direction={direction} />
          ))}
          {nodes.map((node) => (
            <Box key={node.condition.id} {...node} direction={direction} />
          ))}
        </svg>
      </div>
    </Card>
  );
}

/** An arrow that does not lead to the next column runs in the gap below its row. */
function wayRight(from: CallNode, to: CallNode): string {
  const [start, end] = [cornerOf(from, 'right'), cornerOf(to, 'right')];
  const [x, y, endY] = [start.x + BOX.width, start.y + BOX.height / 2, end.y + BOX.height / 2];
  const middle = (x + end.x) / 2;
  const way =
    to.column === from.column + 1
      ? `C${middle} ${y} ${middle} ${endY} ${end.x} ${endY}`
      : `h12 v${STEPS.right.y / 2} H${end.x - 12} V${endY} h12`;
  return `M${x} ${y} ${way} m-7 -5 l7 5 l-7 5`;
}

function wayDown(from: CallNode, to: CallNode): string {
  const [start, end] = [cornerOf(from, 'down'), cornerOf(to, 'down')];
  const [x, y, endX] = [start.x + BOX.width / 2, start.y + BOX.height, end.x + BOX.width / 2];
  const way = to.column === from.column + 1 ? `v6 L${endX} ${end.y - 12}` : `v12 h${STEPS.down.x / 2} V${end.y - 12} H${endX}`;
  return `M${x} ${y} ${way} v12 m-5 -7 l5 7 l5 -7`;
}

function Arrow({ from, to, isFailing, direction }: CallEdge & { direction: Direction }): JSX.Element {
  const names = { from: from.condition.name, to: to.condition.name };
  return (
    <path class={isFailing ? 'failing' : undefined} d={(direction === 'right' ? wayRight : wayDown)(from, to)}>
      <title>{t(isFailing ? '{from} fails because of {to}' : '{from} calls {to}', names)}</title>
    </path>
  );
}

function Box(node: CallNode & { direction: Direction }): JSX.Element {
  const { name, state } = node.condition;
  const { x, y } = cornerOf(node, node.direction);
  return (
    <a href={componentLink(name)} data-state={node.isRoot ? 'root' : state}>
      <title>{name}</title>
      <rect x={x} y={y} rx={8} {...BOX} />
      <text x={x + 12} y={y + 20}>
        {shortened(name)}
      </text>
      <text x={x + 12} y={y + 38}>
        {t(node.isRoot ? 'Root cause' : CONDITIONS[state][1])}
      </text>
    </a>
  );
}
