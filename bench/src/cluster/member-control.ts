// This interface is what the harness needs from a member of any system. A refusal is thrown with its code and text.

export interface MemberStatus {
  readonly memberId: bigint;
  /** It is 0 if the member knows of no leader. */
  readonly leader: bigint | 'untold';
  readonly term: bigint;
  readonly applied: bigint;
}

/** One connection to one member. */
export interface MemberControl {
  readonly status: () => Promise<MemberStatus>;
  readonly put: (key: Uint8Array, value: Uint8Array) => Promise<void>;
  /** Reads linearizably, and returns undefined if there is no such key. */
  readonly get: (key: Uint8Array) => Promise<Uint8Array | undefined>;
  /** Returns a counter that grows by one with each write of the load, as a linearizable read sees it. */
  readonly revision: () => Promise<bigint>;
  readonly leases: () => Promise<number>;
  readonly close: () => void;
}
