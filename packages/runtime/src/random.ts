export interface Random {
  /** Returns a uniformly distributed number in [0, 1). */
  next(): number;
  /** Returns bytes that no outsider can guess. On Node they come from the operating system. */
  bytes(length: number): Uint8Array;
}
