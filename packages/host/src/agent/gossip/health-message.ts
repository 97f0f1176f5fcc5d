// The part of a message between agents that carries health reports.
import {
  ACTIVITIES,
  type Alarm,
  type BackupEvidence,
  type HostReport,
  type StoreReport,
  type SubjectReport,
} from '@reknit/recovery';
import { type Check, has, isList, isOneOf, isText, isTime, optional } from './checks.js';

export interface HealthViews {
  readonly report: HostReport;
  /** The agents whose reports do not reach the sender. */
  readonly wants: readonly string[];
  /** The reports that the receiver has asked for. */
  readonly relayed: readonly { readonly agent: string; readonly ageMs: number; readonly report: HostReport }[];
}

/** The size of a message is the tighter limit. */
const ITEMS_MAX = 10_000;

const isString: Check = (value) => typeof value === 'string';
const isFlag: Check = (value) => typeof value === 'boolean';
const isTexts = isList(isText, ITEMS_MAX);
const PROBLEM = { text: isString, next: optional(isString) };

const SUBJECT: Readonly<Record<keyof SubjectReport, Check>> = {
  subject: isText,
  component: optional(isText),
  activity: isOneOf(...ACTIVITIES),
  problem: optional(has(PROBLEM)),
  isJob: optional(isFlag),
  refusesWrites: optional(isFlag),
  needs: optional(isTexts),
  placedOn: optional(isText),
  maintenanceMs: optional(isTime),
};
const STORE: Readonly<Record<keyof StoreReport, Check>> = {
  ageMs: optional(isTime),
  failure: optional(isString),
  isStarting: optional(isFlag),
  external: optional(isTexts),
};
const BACKUP: Readonly<Record<keyof BackupEvidence, Check>> = {
  runsHere: isFlag,
  hasRunner: isFlag,
  atRiskMs: optional(isTime),
  confirmedAgoMs: optional(isTime),
  problem: optional(has(PROBLEM)),
};
const ALARM: Readonly<Record<keyof Alarm, Check>> = {
  incident: isText,
  subject: isText,
  conditions: isTexts,
  isOutage: isFlag,
  stage: isOneOf('proposed', 'sending', 'sent'),
  of: optional(isText),
};
const REPORT: Readonly<Record<keyof HostReport, Check>> = {
  subjects: isList(has(SUBJECT), ITEMS_MAX),
  store: optional(has(STORE)),
  backup: optional(has(BACKUP)),
  certificates: optional(has({ expiresInMs: optional(isTime), problem: optional(has({ ...PROBLEM, kind: isText })) })),
  maintenanceMs: optional(isTime),
  isStopping: optional(isFlag),
  canPage: isFlag,
  alarms: isList(has(ALARM), ITEMS_MAX),
};
const isHealthViews = has({
  report: has(REPORT),
  wants: isTexts,
  relayed: isList(has({ agent: isText, ageMs: isTime, report: has(REPORT) }), ITEMS_MAX),
});

/** Returns undefined unless every field has passed its check. */
export const healthIn = (value: unknown): HealthViews | undefined => (isHealthViews(value) ? (value as HealthViews) : undefined);
