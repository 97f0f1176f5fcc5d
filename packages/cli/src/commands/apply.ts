// `reknit apply` and `reknit scale`: they show the difference of a declaration, and the progress of its rollout.
import { applyFile, type ChangeOptions, type ChangeResult, scaleComponent } from '@reknit/operations/apply';
import { EXIT } from '../exit-codes.js';
import { note } from '../output/events.js';
import { jsonDocument } from '../output/json.js';
import { progressPrinter, showChanges, showOutcome } from '../output/rollout.js';
import { terminalFor } from '../output/terminal.js';
import { userName } from '../user-name.js';

export interface ChangeFlags extends Pick<ChangeOptions, 'data' | 'dryRun'> {
  readonly json?: boolean;
}

export const apply = ({ file, ...flags }: ChangeFlags & { readonly file: string }): Promise<number> =>
  show(flags, (options) => applyFile(file, options));

export const scale = (name: string, instances: number, flags: ChangeFlags): Promise<number> =>
  show(flags, (options) => scaleComponent(name, instances, options));

async function show(flags: ChangeFlags, change: (options: ChangeOptions) => Promise<ChangeResult>): Promise<number> {
  const terminal = terminalFor(flags);
  const { dataDir, revision, changes, rollout } = await change({
    ...flags,
    by: userName(),
    onPlanned(plan, warnings) {
      if (plan.changes.length === 0)
        return terminal.line(`  Nothing to do: revision ${plan.revision} in ${plan.dataDir} runs as declared.`);
      showChanges(terminal, plan.changes);
      for (const warning of warnings) note(terminal, warning);
      if (flags.dryRun === true) terminal.line('  This was a dry run: nothing was changed.');
    },
    onProgress: progressPrinter(terminal),
    onAgentLost: () => note(terminal, 'the agent has ended; waiting for the next one, which goes on with the change'),
  });
  if (rollout !== undefined) showOutcome(terminal, rollout);
  const outcome = rollout?.phase ?? (changes.length === 0 ? 'unchanged' : 'dry-run');
  if (flags.json === true) jsonDocument({ format: 1, dataDir, outcome, revision, changes, steps: rollout?.steps ?? [] });
  return rollout === undefined || outcome === 'applied' ? EXIT.ok : EXIT.failed;
}
