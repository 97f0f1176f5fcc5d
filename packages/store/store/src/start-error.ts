// The reason why a member does not start. The message is one line with cause and cure. `code` is for programs and never changes.

export type StartErrorCode =
  | 'data-directory-in-use'
  | 'data-directory-unusable'
  | 'data-directory-foreign'
  | 'data-directory-damaged'
  | 'data-directory-not-empty'
  | 'restore-differs'
  | 'cluster-already-initialised'
  | 'founders-differ'
  | 'genesis-incomplete'
  | 'member-removed'
  | 'not-admitted'
  | 'protocol-differs'
  | 'name-not-in-cluster'
  | 'address-in-use'
  | 'log-damaged'
  | 'lost-write'
  | 'history-forked'
  | 'state-rebuild'
  | 'unsafe-recovery'
  | 'version-too-old'
  | 'older-peers'
  | 'wrong-secret'
  | 'tls'
  | 'insecure-address';

export class StartError extends Error {
  override readonly name: string = 'StartError';
  readonly code: StartErrorCode;
  readonly hint: string;

  constructor(code: StartErrorCode, cause: string, hint: string, options?: ErrorOptions) {
    super(`${cause}; ${hint}`, options);
    this.code = code;
    this.hint = hint;
  }
}

// The cures below are for a member whose data is lost, damaged or no longer trusted. They must never cost data. The directory is
// always kept, because it may hold the last copy of something. No part of it is restored from an older copy, because a voter that
// forgot what it acknowledged could help to decide something else in its place.

/** This is the cure if other members are known to run. */
export const JOIN_AS_NEW_MEMBER =
  'keep this directory and let the member join as a new one: start it with --join and another, empty --data-dir';

/** This is the cure if this may be the only member. */
export const REPLACE_OR_RESTORE: string = `${JOIN_AS_NEW_MEMBER}; if it is the only member, restore the whole directory from a backup instead, to another path, because this directory may hold later writes`;
