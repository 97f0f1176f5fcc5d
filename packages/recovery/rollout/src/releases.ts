// A program whose `cwd` leads through a link starts in whatever the link points to. So a declaration that must outlast a change of
// that link, on the way back for example, gets the recorded target as its `cwd`.
import { withCodeOfOldText } from '@reknit/base/codes';
import type { Component, Declaration } from './components.js';
import type { Rollout } from './record.js';

/** Returns `old` as it has to be declared after `later` was. */
export function pinnedComponent<Own extends Component>(old: Own, later: Component | undefined): Own {
  const isLinkUnchanged = later !== undefined && later.cwd === old.cwd && later.release === old.release;
  return old.release === undefined || isLinkUnchanged ? old : { ...old, cwd: old.release };
}

export function pinned<Declared extends Declaration>(old: Declared, later: Declaration | undefined): Declared {
  const laterOf = ({ name }: Component): Component | undefined => later?.components.find((each) => each.name === name);
  const shareOn = (host: string): Declaration | undefined => later?.shares?.find((each) => each.host === host);
  const shares = old.shares?.map((share) => pinned(share, shareOn(share.host)));
  return { ...old, components: old.components.map((each) => pinnedComponent(each, laterOf(each))), ...(shares && { shares }) };
}

/** Every version has marked a rollback in this way. */
export const isRollback = ({ code }: Pick<Rollout, 'code'>): boolean => code === 'revision.rollback';

/** Gives a stored rollout or revision its code. Versions up to 0.4.0 have marked a rollback only in `by`. */
export function withRollbackCode<Stored extends Pick<Rollout, 'by' | 'code'>>(stored: Stored): Stored {
  const { code } = withCodeOfOldText(stored, stored.by);
  return code === stored.code ? stored : { ...stored, code };
}

/** A rollback orders no version of a job, and neither does a host that catches up after another one has had the job. */
export const sparesSpentJob = (rollout: Rollout, { hosts = [] }: Component['policy']): boolean =>
  isRollback(rollout) || (rollout.isCatchUp === true && hosts.length > 1);
