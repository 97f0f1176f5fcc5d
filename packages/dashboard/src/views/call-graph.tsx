// Who calls whom, with the path of each failure marked.
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { type CallEdge, type CallNode, layOutCalls } from '../call-layout.js';
import { useFleet } from '../fleet.js';
import { Card } from '../parts/basics.js';
import { componentLink } from '../route.js';
import { CONDITIONS } from '../text/states.js';
import { t } from '../text/translate.js';

const BOX = { width: 160, height: 48 };
const STEP = { x: 230, y: 68 };
const MARGIN = 14;
/** Names have a font of fixed width, so this many fit. */
const NAME_CHARACTERS_MAX = 17;

/** Related names often differ only at their end. */
const shortened = (name: string): string => (name.length > NAME_CHARACTERS_MAX ? `${name.slice(0, 8)}…${name.slice(-8)}` : name);

const cornerOf = ({ column, row }: CallNode): { x: number; y: number } => ({
  x: MARGIN + column * STEP.x,
  y: MARGIN + row * STEP.y,
});

export function CallGraph(): JSX.Element | null {
  const { nodes, edges } = layOutCalls(useFleet().overview.conditions);
  const frame = useRef<HTMLDivElement>(null);
  const root = nodes.find(({ isRoot }) => isRoot);
  const rootX = root && cornerOf(root).x;
  // On a narrow screen the root would lie beyond the edge.
  useEffect(() => {
    if (rootX !== undefined) frame.current?.scrollTo({ left: rootX + STEP.x - frame.current.clientWidth });
  }, [rootX]);
  if (edges.length === 0) return null;
  const width = Math.max(...nodes.map((node) => cornerOf(node).x)) + BOX.width + MARGIN;
  const height = Math.max(...nodes.map((node) => cornerOf(node).y)) + BOX.height + MARGIN;
  return (
    <Card title={t('Who calls whom')}>
      <div class="body call-graph" ref={frame}>
        <svg width={width} height={height}>
          <title>{t('Who calls whom')}</title>
          {edges.map((edge) => (
            <Arrow key={`${edge.from.condition.id} ${edge.to.condition.id}`} {...edge} />
          ))}
          {nodes.map((node) => (
            <Box key={node.condition.id} {...node} />
          ))}
        </svg>
      </div>
    </Card>
  );
}

/** An arrow that does not lead to the next column runs in the gap below its row. */
function Arrow({ from, to, isFailing }: CallEdge): JSX.Element {
  const [start, end] = [cornerOf(from), cornerOf(to)];
  const [x, y, endY] = [start.x + BOX.width, start.y + BOX.height / 2, end.y + BOX.height / 2];
  const middle = (x + end.x) / 2;
  const way =
    to.column === from.column + 1
      ? `C${middle} ${y} ${middle} ${endY} ${end.x} ${endY}`
      : `h12 v${STEP.y / 2} H${end.x - 12} V${endY} h12`;
  const names = { from: from.condition.name, to: to.condition.name };
  return (
    <path class={isFailing ? 'failing' : undefined} d={`M${x} ${y} ${way} m-7 -5 l7 5 l-7 5`}>
      <title>{t(isFailing ? '{from} fails because of {to}' : '{from} calls {to}', names)}</title>
    </path>
  );
}

function Box(node: CallNode): JSX.Element {
  const { name, state } = node.condition;
  const { x, y } = cornerOf(node);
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
