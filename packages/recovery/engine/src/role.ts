// Lists every way in which the engine treats a member of the store differently from an instance of a component.
import type { CompleteDriver } from '@reknit/model';

export interface Role {
  /** A member has a condition of its own, while instances share that of their component. */
  readonly condition: 'member' | 'component';
  /** The store's clients reach it, so their reads and writes show whether it serves. Otherwise its probes do. */
  readonly servesStore: boolean;
  /** It stops after all others, which may use it without declaring so. */
  readonly stopsLast: boolean;
  /** Agents on other hosts can identify it at its endpoint. */
  readonly isIdentifiedRemotely: boolean;
  readonly reportsSlowProbes: boolean;
  /** It may be replaying a long log, and would only begin again if a slow start were ended. */
  readonly mayStartSlowly: boolean;
}

const MEMBER: Role = {
  condition: 'member',
  servesStore: true,
  stopsLast: true,
  isIdentifiedRemotely: true,
  reportsSlowProbes: false,
  mayStartSlowly: true,
};

const INSTANCE: Role = {
  condition: 'component',
  servesStore: false,
  stopsLast: false,
  isIdentifiedRemotely: false,
  reportsSlowProbes: true,
  mayStartSlowly: false,
};

/** A subject is a member if it is verified by a write to the store. */
export const roleOf = (driver: CompleteDriver, subject: string): Role =>
  driver.checks(subject)?.has('canary') === false ? INSTANCE : MEMBER;
