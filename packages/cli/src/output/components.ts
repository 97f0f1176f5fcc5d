// The tables of components: their declarations, and the state of their instances.
import type { ProcessComponent } from '@reknit/drivers';
import type { AgentStatus } from '@reknit/host/agent';
import { titledTable } from './table.js';
import type { Paint } from './terminal.js';

export function describeComponents(components: readonly ProcessComponent[]): readonly string[] {
  return components.map(({ name, instances, ports, command, policy }) => {
    const where = ports.length === 0 ? '' : ` on ${ports.slice(0, instances).join(', ')}`;
    return `${name} × ${instances}${where}: ${command.join(' ')}${policy.mode === 'active' ? '' : ` (${policy.mode} only)`}`;
  });
}

export interface InstanceRow {
  readonly name: string;
  readonly pid: number | null;
  readonly state: string;
  readonly address: string | null;
  readonly slow?: string;
}

/** @param isNode leaves out the store's own nodes */
export const instanceRows = ({ subjects }: AgentStatus, isNode: (subject: string) => boolean): readonly InstanceRow[] =>
  subjects
    .filter(({ subject }) => !isNode(subject))
    .map(({ subject, process, state, endpoint, slow }) => ({
      name: subject,
      pid: process?.pid ?? null,
      state,
      address: endpoint.startsWith('http') ? endpoint : null,
      ...(slow === undefined ? {} : { slow }),
    }));

export const instanceTable = (paint: Paint, rows: readonly InstanceRow[]): readonly string[] =>
  titledTable(
    paint,
    ['instance', 'pid', 'state', 'address'],
    rows.map(({ name, pid, state, address, slow }) => [
      paint.bold(name),
      String(pid ?? '–'),
      state === 'living'
        ? paint.green(state) + (slow === undefined ? '' : paint.yellow(', slow'))
        : state === 'elsewhere' || state === 'finished'
          ? paint.dim(state)
          : paint.red(state),
      state === 'elsewhere' ? '–' : (address ?? '–'),
    ]),
  );

/** Returns the agent's own summary, which `why` and `incident` show too. It is empty for a healthy subject. */
export function subjectLines(paint: Paint, status: AgentStatus['subjects'][number]): readonly string[] {
  const { subject, state, process, reason, heldBy, escalated, summary = reason, next } = status;
  if (state === 'finished' && escalated === undefined) return [];
  if (summary === undefined || (reason ?? heldBy ?? escalated) === undefined) return [];
  const isOnItsWay = state === 'elsewhere' || (state === 'starting' && escalated === undefined);
  const calm = state === 'retired' ? 'removed' : isOnItsWay && heldBy === undefined ? state : undefined;
  const word = calm === undefined ? paint.red(process === undefined ? 'down' : 'unwell') : paint.dim(calm);
  const text = summary.startsWith(`${state}: `) ? summary.slice(state.length + 2) : summary;
  return [`  ${word}  ${subject}  ${text}${next === undefined || text.includes(next) ? '' : `; next:  ${next}`}`];
}
