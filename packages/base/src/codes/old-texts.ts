// The only file that matches Reknit's own sentences. Versions up to 0.4.0 wrote no codes, so their reports, records and answers are
// recognised by what they said. Those versions also read our texts by these patterns, so a rewording must still match.
import { mentions, said, type Wording } from './message.js';
import type { MessageCode } from './texts.js';

export const OLD_TEXTS: Readonly<Partial<Record<MessageCode, RegExp>>> = {
  'command.still-starting': /^the agent is still starting; try again$/,
  'command.unknown': /^unknown command, or one with wrong arguments$/,
  'failover.no-store': /the store/,
  'failover.restrained': /: only observing( until it is removed)?$/,
  'incident.disk-full': /^disk full/,
  'incident.fenced': /^\S+: fenced /,
  'incident.member-removed': /was removed/,
  'incident.root-cause': /^\S+: root cause: /,
  'incident.superseded': /^superseded by a new incident of the same subject$/,
  'promotion.needs-approval': /approval/,
  'promotion.rejected': /rejected/,
  'restraint.job-not-retried': /job is not retried; correct it, and apply the file again/,
  'restraint.no-quorum': /^\S+ needs a quorum of the store, and none answers$/,
  'revision.rollback': /\(rollback to \d+\)$/,
  'store.change-under-way': /a reconfiguration is under way/,
  'store.upgrade-unreachable': /cannot be reached/,
};

/** Why a member refuses to start, for a log line without a code. */
export const OLD_REFUSALS: Readonly<Record<'flags' | 'damaged' | 'foreign' | 'lostWrite', RegExp>> = {
  flags: /is not one of the --initial-cluster|but --protocol says|was started with --protocol/,
  damaged:
    /were acknowledged and are damaged|(write-ahead log in|log of keyspace) .+ is damaged|state of keyspace .+ cannot be read/,
  foreign: /data directory .+ (belongs to (cluster|member)|holds .+ but no identity)|already initialised with other data/,
  lostWrite: /disk lost an acknowledged write|lost writes that this member had acknowledged/,
};

/** Tells whether a reason, or a part of it, has one of these codes. Its text counts only if it has no code. */
export function means(wording: Wording | undefined, ...codes: readonly MessageCode[]): boolean {
  if (wording === undefined) return false;
  const reason = said(wording);
  return codes.some((code) => (reason.code === undefined ? OLD_TEXTS[code]?.test(reason.text) : mentions(reason, code)));
}
