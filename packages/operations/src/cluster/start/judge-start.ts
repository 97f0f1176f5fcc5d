// Judges the file of a start for unsafe settings. `config check` does the same.
import type { ProcessComponent } from '@reknit/kinds';
import { unusableNewBackups } from '../checks/check-backup.js';
import { type Judged, judgeDeclaration } from '../checks/unsafe-declarations.js';
import { askHosts } from '../databases/instance-names.js';
import { readAgentConfig } from '../layout/agent-config.js';
import type { ReadSettings } from '../layout/settings.js';
import type { UpPlan } from './plan-up.js';
import { startDeclaration } from './start-declaration.js';
import { withoutWithdrawn } from './withdrawn-components.js';

/** `config check` only warns of a backup that cannot work, because it may run on another machine. */
export async function judgeStart(settings: ReadSettings, plan: UpPlan, purpose: 'start' | 'check' = 'check'): Promise<Judged> {
  const judged = await judgeSettings(settings, plan);
  if (purpose === 'check') return judged;
  const unusable = await unusableNewBackups(startDeclaration(settings.path, settings.file, plan), readAgentConfig(plan.dataDir));
  return { ...judged, refused: [...judged.refused, ...unusable] };
}

/**
 * It judges what the start would run, which after a rollback is not what the file says. A host that has never run judges the whole
 * file, so that no part of a new fleet starts. If other hosts run already, it joins what they have deployed.
 */
async function judgeSettings(settings: ReadSettings, plan: UpPlan): Promise<Judged> {
  const { path, file } = settings;
  const { dataDir, host } = plan;
  const last = readAgentConfig(dataDir);
  const judge = (wanted: readonly ProcessComponent[], elsewhere: 'all' | [] = []): Judged =>
    judgeDeclaration(settings, { dataDir, host: host?.seat.host, wanted, elsewhere });
  const { components, source } = startDeclaration(path, file, plan);
  if (source?.outlived !== undefined) return judge(components, 'all');
  if (last !== undefined || file.fleet === undefined) return judge(withoutWithdrawn(components, last).components);
  const asFounder = judge(file.components);
  const joins = asFounder.refused.length > 0 && (await askHosts(file.fleet, file.tls)).length > 0;
  return joins ? judge(components, 'all') : asFounder;
}
