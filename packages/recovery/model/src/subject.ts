// A subject is what one supervisor looks after: a member of the store, or an instance of a component.

export const componentOf = (subject: string): string => subject.replace(/-\d+$/, '');

/** The states of a supervisor, as JSON shows them. Everything else uses the judge's `SubjectState`. */
export type StateName =
  | 'new'
  | 'looking'
  | 'diagnosing'
  | 'waiting'
  | 'launching'
  | 'starting'
  | 'living'
  | 'fencing'
  | 'stopping'
  | 'acting'
  | 'parked'
  | 'halted'
  | 'held'
  | 'retired'
  | 'finished'
  | 'elsewhere'
  | 'released';
