import { type AgentStatus, runsDirectory } from '@reknit/host/agent';
import { parseReknitFile } from '@reknit/host/components';
import { RunBook } from '@reknit/model';
import { createNodeDisk } from '@reknit/runtime/node';
import { expect, test } from 'vitest';
import { scratchDirectory } from '../../../tests/support/scratch.js';
import { writeAgentConfig } from '../src/cluster/layout/agent-config.js';
import { LAYOUT_DEFAULTS, planLayout, writeLayout } from '../src/cluster/layout/layout.js';
import { requireQuiet } from '../src/upgrade/replace-agent.js';

test('the agent of a single machine is not replaced until the run of a scheduled job has ended', () => {
  const dataDir = scratchDirectory();
  const read = parseReknitFile('components: { report: { command: ./report, schedule: "@daily" } }', dataDir);
  const layout = { ...planLayout(LAYOUT_DEFAULTS, 'cluster'), nodes: [] };
  writeLayout(dataDir, layout);
  writeAgentConfig(dataDir, layout, { components: read.ok ? read.file.components : [] });
  const status = { declaration: { revision: 1, sequence: 0 }, subjects: [] } as unknown as AgentStatus;
  const book = new RunBook(createNodeDisk(), runsDirectory(dataDir));
  const run = { id: 'first', component: 'report', subject: 'report-0', trigger: 'schedule', startedAt: 1 } as const;

  book.begin(run);
  expect(() => requireQuiet(dataDir, status)).toThrow('nothing was changed, because the job report is running');
  book.end(run, { outcome: 'failed', endedAt: 2, log: [] });
  expect(() => requireQuiet(dataDir, status)).not.toThrow();
});
