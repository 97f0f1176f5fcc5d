// Lays out the components in columns, each to the right of its callers.
import type { HealthCondition } from '@reknit/operations/dashboard-api';

export interface CallNode {
  readonly condition: HealthCondition;
  readonly column: number;
  readonly row: number;
  readonly isRoot: boolean;
}

export interface CallEdge {
  readonly from: CallNode;
  readonly to: CallNode;
  readonly isFailing: boolean;
}

/** A component that neither calls nor is called is left out. */
export function layOutCalls(conditions: readonly HealthCondition[]): { nodes: readonly CallNode[]; edges: readonly CallEdge[] } {
  const components = conditions.filter(({ kind }) => kind === 'component');
  const chains = components.map(({ rootCause }) => rootCause?.chain?.map(({ component }) => component) ?? []);
  const fails = (from: HealthCondition, to: HealthCondition): boolean =>
    chains.some((chain) => chain.some((name, at) => name === from.name && chain[at + 1] === to.name)) ||
    (from.causedBy === to.id && from.rootCause?.chain === undefined);
  const pairs = components.flatMap((from) =>
    components.filter((to) => from.calls?.includes(to.name) || fails(from, to)).map((to) => ({ from, to })),
  );
  const columns = new Map<HealthCondition, number>();
  const columnOf = (own: HealthCondition): number => {
    if (columns.has(own)) return columns.get(own)!;
    // A circle of calls ends at this entry.
    columns.set(own, -1);
    columns.set(own, Math.max(0, ...pairs.filter(({ to }) => to === own).map(({ from }) => columnOf(from) + 1)));
    return columns.get(own)!;
  };
  const endsOf = (some: typeof pairs): readonly HealthCondition[] =>
    components.filter((each) => some.some(({ from, to }) => from === each || to === each));
  // The failing path takes the top rows.
  const linked = [...new Set([...endsOf(pairs.filter(({ from, to }) => fails(from, to))), ...endsOf(pairs)])];
  const nodes = linked.map((condition, at) => ({
    condition,
    column: columnOf(condition),
    row: linked.slice(0, at).filter((each) => columnOf(each) === columnOf(condition)).length,
    isRoot: chains.some((chain) => chain.at(-1) === condition.name),
  }));
  const nodeOf = (condition: HealthCondition): CallNode => nodes[linked.indexOf(condition)]!;
  const edges = pairs.map(({ from, to }) => ({ from: nodeOf(from), to: nodeOf(to), isFailing: fails(from, to) }));
  // Arrows share parts of their way, and the last one covers the others.
  return { nodes, edges: edges.sort((a, b) => Number(a.isFailing) - Number(b.isFailing)) };
}
