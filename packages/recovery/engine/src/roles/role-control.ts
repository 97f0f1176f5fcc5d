// The engine asks this interface before it starts an instance of a database. Other subjects need no answer.

import type { RoleReport } from '@reknit/failover';
import type { RoleHold } from '@reknit/health';

export interface RoleControl {
  /** Returns why it must not be started now. */
  objectionTo(subject: string): string | undefined;
  /** Describes an instance that is not started for that reason. */
  holdOf(subject: string): RoleHold | undefined;
  /** Its process was ended for the sake of its role, so a pause does not keep it down. */
  isOwedStart(subject: string): boolean;
  /** Ending its process would lose data that no other instance has. */
  isLastCopy(subject: string): boolean;
  /** Rejects unless its next process will take no write before its promotion. */
  prepareStart(subject: string): Promise<void>;
  reports(): readonly RoleReport[];
  /** Returns the fresh reports of a database's instances on all hosts. */
  reportsOf(component: string): readonly RoleReport[];
  /** Its process has yet to create what a new declaration adds for its clients. */
  lacksDeclaredData(subject: string): boolean;
}

export const NO_ROLES: RoleControl = {
  objectionTo: () => undefined,
  holdOf: () => undefined,
  isOwedStart: () => false,
  isLastCopy: () => false,
  prepareStart: () => Promise.reject(new Error('this agent cannot run a database with replicas')),
  reports: () => [],
  reportsOf: () => [],
  lacksDeclaredData: () => false,
};
