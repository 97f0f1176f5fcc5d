// Words the notice of a regression: the change, both figures and the way back.
import { joined, type Said, say } from '@reknit/base/codes';
import type { Finding } from '@reknit/diagnosis';
import { explanationOf } from '@reknit/diagnosis';
import type { SubjectNotice } from '@reknit/model';
import { isFilePath } from '@reknit/model';
import { isUnderWay, type Rollout } from '@reknit/rollout';
import type { HostContext } from '../host-context.js';
import type { ComparedChange } from './comparison-records.js';

interface Here {
  readonly host: HostContext;
  readonly name: string;
  readonly rollout: Rollout | undefined;
  /** The latest revision of each host. */
  readonly revisions: ReadonlyMap<string, number>;
}

export function regressionNotice(subject: string, finding: Finding<ComparedChange>, here: Here): SubjectNotice {
  const { change, since, isLasting, line } = finding;
  const { revision, component, fields, host } = change;
  const own = here.host.policy(subject).group;
  const told = { revision, fields, finding: finding.summary };
  const summary = component === own ? say('notice.regression', told) : say('notice.callee-regression', { component, ...told });
  const nextStep = joined([...wayBack(change, here), say('fix.notice.intended', { component: own })]);
  return {
    subject,
    kind: 'regression',
    since,
    ...(!isLasting && { isWeak: true }),
    ...explanationOf({ summary, nextStep }),
    evidence: line === undefined ? [] : [{ source: 'log', text: line }],
    change: { revision, component, ...(host !== undefined && { host }) },
  };
}

function wayBack(
  { fields, revision, component, host, isJob }: ComparedChange,
  { name, rollout, revisions }: Here,
): readonly Said[] {
  if (isJob) return [say('fix.recent-change.job', { component })];
  const elsewhere = host === name ? undefined : host;
  const files = fields.filter(isFilePath);
  const edit = { file: files.join(', '), component };
  const restore =
    elsewhere === undefined ? say('fix.recent-change.edit-here', edit) : say('fix.recent-change.edit', { host, ...edit });
  if (files.length === fields.length) return [restore];
  const ofFiles = files.length === 0 ? [] : [restore];
  // After a further revision, a rollback would undo that one.
  const latest = elsewhere === undefined ? rollout?.revision : Math.max(revision, revisions.get(elsewhere) ?? 0);
  if (latest !== revision)
    return [say(host === name ? 'fix.recent-change.earlier' : 'fix.recent-change.earlier-fleet', { revision }), ...ofFiles];
  if (elsewhere !== undefined) return [say('fix.recent-change.deploy', { revision, host }), ...ofFiles];
  const undo = say(host === undefined ? 'fix.recent-change.fleet' : 'fix.recent-change.deploy-here', { revision });
  const isRollingOut = isUnderWay(rollout) && rollout?.onFailure === 'restore';
  return [isRollingOut ? say('fix.recent-change.rolling-out', { revision, step: undo }) : undo, ...ofFiles];
}
