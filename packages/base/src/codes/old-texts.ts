// Versions up to 0.4.0 stored texts without codes. Such a record gets the codes that decisions read when it is opened.
import { type Coded, codeAndValues, joined, type Said, say } from './message.js';

/** Each pattern matches one clause as those versions wrote it, so none changes with today's wording. */
const CLAUSES: readonly (readonly [RegExp, (...values: string[]) => Said])[] = [
  [/^disk full: (.*)$/s, (detail) => say('incident.disk-full', { detail })],
  [/^(\S+): fenced (.*)$/s, (subject, how) => say('incident.fenced', { subject, how })],
  [/^(\S+) was removed$/, (member) => say('incident.member-removed', { member })],
  [/^superseded by a new incident of the same subject$/, () => say('incident.superseded')],
  [/^a later run of a job is not retried; correct it/, () => say('restraint.job-not-retried')],
  [/^(\S+) needs a quorum of the store, and none answers$/, (action) => say('restraint.no-quorum', { action })],
  [/^(.*) \(rollback to (\d+)\)$/, (by, revision) => say('revision.rollback', { by, revision: Number(revision) })],
];

/** The advice for a job has a semicolon of its own. */
const BETWEEN_CLAUSES = /; (?!correct it, and apply)/;

function recognise(clause: string): Said {
  const [pattern, word] = CLAUSES.find(([each]) => each.test(clause)) ?? [];
  return word === undefined ? { text: clause } : word(...pattern!.exec(clause)!.slice(1));
}

/** Returns the record with the code and the values of its text. It stays as it is if it has a code, or if no decision reads that text. */
export function withCodeOfOldText<Stored extends Coded>(record: Stored, text: unknown): Stored {
  if (record.code !== undefined || typeof text !== 'string') return record;
  const clauses = text.split(BETWEEN_CLAUSES).map(recognise);
  return clauses.some(({ code }) => code !== undefined) ? { ...record, ...codeAndValues(joined(clauses)) } : record;
}
