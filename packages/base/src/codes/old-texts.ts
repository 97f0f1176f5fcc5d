// The only file that matches Reknit's own sentences. Versions up to 0.4.0 wrote no codes, so their reports, records and answers are
// recognised by what they said. Those versions also read our texts by these patterns, so a rewording must still match.
// It loads no texts, because the client uses it too.
import type { MessageCode } from './texts.js';

export const OLD_TEXTS: Readonly<Partial<Record<MessageCode, RegExp>>> = {
  'command.still-starting': /^the agent is still starting; try again$/,
  'command.unknown': /^unknown command, or one with wrong arguments$/,
  'error.certificate-refused': /^the client certificate/,
  'error.connection-refused': /connection refused/,
  'error.keyspace-replaced': /was restored|by a restore/,
  'error.needs-secret': /cluster secret/,
  'error.password-refused': /refuses the password/,
  'error.shard-restoring': /(^|is )being restored/,
  'error.tls-authority': /TLS handshake failed: .*; .*tls\.ca/,
  'error.tls-client-certificate': /TLS handshake failed: .*; .*tls\.cert/,
  'error.tls-expired': /TLS handshake failed: .*; renew the server's certificate/,
  'error.tls-name': /TLS handshake failed: .*; .*tls\.servername/,
  'error.too-many-clients': /refuses new connections/,
  'error.unusable-file': /^a file for etcd cannot be used/,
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

/** Tells whether an error has this code. Its message counts only if it has none. */
export const failedWithCode = (
  { message, detailCode }: { readonly message: string; readonly detailCode?: string | undefined },
  code: MessageCode,
): boolean => (detailCode === undefined ? OLD_TEXTS[code]?.test(message) === true : detailCode === code);

/** Returns the names of a shard's alarms, such as `NOSPACE`. */
export const alarmsOf = (shard: {
  readonly alarms?: readonly string[] | undefined;
  readonly error?: string | undefined;
}): readonly string[] => shard.alarms ?? /^alarm (.+)/.exec(shard.error ?? '')?.[1]?.split(', ') ?? [];

/** Returns `fatal`, or the signal after which a member has exited. */
export const endingOf = (
  mark: { readonly ending?: string | undefined; readonly reason: string } | undefined,
): string | undefined => mark && (mark.ending ?? /^fatal|(?<=^signal ).*/.exec(mark.reason)?.[0]);

/** Returns the kind of the lasting problem that has opened an incident. */
export const problemKindOf = (cause: { readonly problem?: string; readonly evidence: string }): string =>
  cause.problem ?? cause.evidence.split(':', 1)[0]!;

/** Tells whether a change of a rollout stands for a host that has yet to take the revision. */
export const awaitsHost = (change: { readonly awaitedHost?: string; readonly causes: readonly string[] }): boolean =>
  change.awaitedHost !== undefined || change.causes[0]?.startsWith('host ') === true;

/** A fencing watchdog outlives the agent that has started it. */
export const oldKillLine = (pid: number): string => `killed pid ${pid}\n`;

/** Shortens a failed handshake to OpenSSL's words, for a message with another cure. */
export const handshakeReasonIn = (text: string): string => /TLS handshake failed: ([^;]*)/.exec(text)?.[1] ?? text;
