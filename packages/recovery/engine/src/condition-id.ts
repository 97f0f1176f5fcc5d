import { BACKUP_ID, conditionId } from '@reknit/health';
import { BACKUP_SUBJECT } from '@reknit/model';
import type { HostContext } from './host-context.js';

/** Returns the id of the condition that a supervised subject, or the backup, belongs to. */
export function conditionIdOf(host: HostContext, subject: string): string | undefined {
  // The incident of a failover has its component as the subject.
  if (host.roles.reports().some(({ component }) => component === subject)) return conditionId('component', subject);
  if (!host.supervisors.has(subject)) return subject === BACKUP_SUBJECT ? BACKUP_ID : undefined;
  const { condition } = host.role(subject);
  return conditionId(condition, condition === 'member' ? subject : host.policy(subject).group);
}
