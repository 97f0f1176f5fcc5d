// The table of nodes: each member's own status, and what the agent knows of its process.
import type { AgentStatus } from '@reknit/host/agent';
import { clientUrl, type Layout, type MemberRole, type MemberView, peerUrl, roleOf } from '@reknit/operations/cluster';
import { titledTable } from '../output/table.js';
import type { Paint } from '../output/terminal.js';

export interface NodeRow {
  readonly name: string;
  readonly pid: number | null;
  readonly role: MemberRole;
  readonly clientUrl: string;
  readonly peerUrl: string;
}

export function nodeRows(layout: Layout, members: readonly MemberView[], status: AgentStatus): readonly NodeRow[] {
  return layout.nodes.map((node) => {
    const subject = status.subjects.find(({ subject }) => subject === node.name);
    const member = members.find(({ endpoint }) => endpoint === clientUrl(node)) ?? members.find(({ name }) => name === node.name);
    return {
      name: node.name,
      pid: subject?.process?.pid ?? null,
      role: roleOf(member?.role ?? 'unreachable', subject),
      clientUrl: clientUrl(node),
      peerUrl: peerUrl(node),
    };
  });
}

export function nodeTable(paint: Paint, rows: readonly NodeRow[], title = 'node'): readonly string[] {
  const cells = rows.map((row) => [
    paint.bold(row.name),
    String(row.pid ?? '–'),
    paintRole(paint, row.role),
    row.clientUrl,
    row.peerUrl,
  ]);
  return titledTable(paint, [title, 'pid', 'role', 'clients', 'peers'], cells);
}

export function paintRole(paint: Paint, role: MemberRole): string {
  if (role === 'leader') return paint.green(role);
  if (role === 'removed') return paint.dim(role);
  if (role === 'learner') return paint.yellow(role);
  return role === 'follower' ? role : paint.red(role);
}

export const describeLayout = ({ nodes, protocol }: Layout, dataDir: string): string =>
  `${nodes.length} ${nodes.length === 1 ? 'node' : 'nodes'} · ${protocol} · ${dataDir}`;
