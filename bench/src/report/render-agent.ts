// The table of what supervision costs.
import type { AgentResult, AgentSample } from './results.js';
import { counts } from './samples.js';
import { median } from './statistics.js';
import { fixed, listing, table, whole } from './table.js';

const rowOf = ({ title, supervisor }: AgentSample): string => `${title}: ${supervisor}`;

export function renderAgent({ samples }: AgentResult): string {
  const valid = samples.filter(counts);
  const rows = [...new Set(valid.map(rowOf))].map((row) => {
    const own = valid.filter((each) => rowOf(each) === row);
    return [row, fixed(100 * median(own.map(({ share }) => share)), 2), whole(median(own.map(({ megabytes }) => megabytes)))];
  });
  const faults = samples.filter((each) => !counts(each)).map((each) => `${rowOf(each)}, round ${each.round}: ${each.fault}`);
  return [table(['case', '% of one core', 'resident MB'], rows), ...listing('Not counted', faults)].join('\n\n');
}
