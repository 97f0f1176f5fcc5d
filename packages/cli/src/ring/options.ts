// The options that all `reknit ring` commands share. The help imports this file, so it loads no algorithm.
export const RING_KINDS = ['ring', 'jump', 'rendezvous', 'maglev'] as const;

export interface RingOptions {
  readonly nodes: string;
  readonly algorithm: (typeof RING_KINDS)[number];
  readonly virtualNodes?: number;
  readonly svg?: string;
  readonly json?: true;
}
