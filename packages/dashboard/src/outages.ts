// One fault opens an incident for each instance and condition that it breaks. This joins them, so that a chain is shown once.
import type { IncidentRow } from '@reknit/operations/dashboard-api';

export interface Outage {
  /** The incident of the root, or the nearest one if the root passes its probes. */
  readonly lead: IncidentRow;
  readonly effects: readonly IncidentRow[];
}

export const bestCauseOf = ({
  tracedCause,
  rootCause,
}: Pick<IncidentRow, 'tracedCause' | 'rootCause'>): IncidentRow['rootCause'] => tracedCause ?? rootCause;

const isOfCondition = ({ subject }: IncidentRow): boolean => subject.startsWith('component/');
const componentOf = ({ subject }: IncidentRow): string => subject.replace(subject.includes('/') ? /^component\// : /-\d+$/, '');
const endOf = ({ phase }: IncidentRow): number =>
  phase.kind === 'resolved' || phase.kind === 'expired' ? phase.at : Number.POSITIVE_INFINITY;
const overlap = (one: IncidentRow, other: IncidentRow): boolean => one.onset <= endOf(other) && other.onset <= endOf(one);

/** The page about a component has an incident beside that of its instance, as for all that is broken when a watch begins. */
const tellSameFailure = (one: IncidentRow, other: IncidentRow): boolean =>
  isOfCondition(one) !== isOfCondition(other) && one.rootCause !== undefined && one.rootCause.name === other.rootCause?.name;

/** Returns the components from its own to the root. A caller that has found only its next link is followed through that one. */
function pathOf(row: IncidentRow, all: readonly IncidentRow[]): readonly string[] {
  const { chain = [], blamed } = bestCauseOf(row) ?? {};
  const own = componentOf(row);
  const links = chain.map(({ component }) => component);
  const path = links.includes(own)
    ? links.slice(links.indexOf(own))
    : [own, ...(blamed?.kind === 'component' ? [blamed.name] : [])];
  const others = all.filter((each) => componentOf(each) !== own);
  const next = others.find((each) => componentOf(each) === path.at(-1) && overlap(each, row));
  return next === undefined ? path : [...path, ...pathOf(next, others).slice(1)];
}

/** Keeps the order of the rows. Those that no chain connects stay apart, and so do an operator's orders. */
export function outagesOf(rows: readonly IncidentRow[]): readonly Outage[] {
  const failures = rows.filter(({ isPlannedChange }) => !isPlannedChange);
  const paths = new Map(failures.map((row) => [row, pathOf(row, failures)]));
  const rootOf = (row: IncidentRow): string | undefined => paths.get(row)?.at(-1);
  const distanceOf = (row: IncidentRow): number => (paths.get(row)?.length ?? 1) - 1;
  const areLinked = (one: IncidentRow, other: IncidentRow): boolean =>
    rootOf(one) === rootOf(other) &&
    (distanceOf(one) + distanceOf(other) > 0 || tellSameFailure(one, other)) &&
    overlap(one, other);
  const rankOf = (row: IncidentRow): number => 2 * distanceOf(row) + Number(isOfCondition(row));
  const left = new Set(rows);
  return rows.flatMap((row) => {
    if (!left.delete(row)) return [];
    const group = [row];
    for (const member of group) group.push(...[...left].filter((each) => areLinked(member, each) && left.delete(each)));
    const [lead = row, ...effects] = group.sort((a, b) => rankOf(a) - rankOf(b));
    return { lead, effects };
  });
}
