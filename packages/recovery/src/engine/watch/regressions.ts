// The driver finds that a program is worse than before its restart. That deserves a notice only if the restart was part of a change.
import { joined, type Said, say } from '@reknit/base/codes';
import { explanationOf } from '../../diagnose/causes/cause-entry.js';
import { COMPARED_FOR_MS } from '../../diagnose/causes/comparison.js';
import { isFilePath, type RecentChange } from '../../model/changes.js';
import type { SubjectNotice } from '../../model/root-cause.js';
import type { HostContext } from '../host-context.js';

/** Returns the driver's notices. That of a regression names its change and the way back, or is left out. */
export function noticesFor(host: HostContext, subject: string): readonly SubjectNotice[] {
  const all = host.driver.notices(subject).flatMap((notice) => {
    if (notice.kind !== 'regression') return [notice];
    const change = host.tracing?.context(subject).deploys?.at(-1);
    if (change === undefined || notice.since - (change.until ?? change.from) > COMPARED_FOR_MS) return [];
    const { summary: text, code, values } = notice;
    const summary = say('notice.regression', { revision: change.revision, fields: change.what, finding: { text, code, values } });
    return [{ ...notice, ...explanationOf({ summary, nextStep: wayBack(change, host.policy(subject).group) }) }];
  });
  const isErrorTold = all.some(({ kind, evidence }) => kind === 'regression' && evidence.length > 0);
  return isErrorTold ? all.filter(({ kind }) => kind !== 'error-surge') : all;
}

function wayBack({ what, revision, rollback, isRollingOut }: RecentChange, component: string): Said {
  const files = what.filter(isFilePath);
  const ofFiles = files.length === 0 ? [] : [say('fix.recent-change.edit-here', { file: files.join(', '), component })];
  const code = rollback === undefined ? 'earlier' : rollback === 'fleet' ? 'fleet' : 'deploy-here';
  const undo = say(`fix.recent-change.${code}`, { revision });
  const step = isRollingOut ? say('fix.recent-change.rolling-out', { revision, step: undo }) : undo;
  return joined([...(files.length === what.length ? [] : [step]), ...ofFiles, say('fix.notice.intended')]);
}
