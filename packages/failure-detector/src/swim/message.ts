// The messages between nodes. They are plain data for any transport that authenticates its sender. Names refer to SWIM (Das, Gupta
// and Motivala, 2002) and Lifeguard (Dadgar, Phillips and Currey, 2018).

/** A node's identity and address. `host` is its machine; several nodes on one host count as one witness. */
export interface Peer {
  readonly name: string;
  readonly address: string;
  readonly host: string;
  /** Only the node itself raises it, to refute a rumor about it (SWIM, 4.2). */
  readonly incarnation: number;
}

export type SwimPeerStatus = 'alive' | 'suspect' | 'dead' | 'left';

/** A claim about a node's status. */
export interface Rumor extends Peer {
  readonly standing: SwimPeerStatus;
  /** The node that suspects it. Several independent accusers shorten the wait (Lifeguard, LHA-Suspicion). */
  readonly by: string;
}

export type SwimBody =
  /** `to` names the intended node, because another one may have this address by now. */
  | { readonly kind: 'ping'; readonly sequence: number; readonly to: string }
  /** Asks the receiver to ping the target (SWIM, 3.1), and to confirm within the time-out that the request arrived. */
  | { readonly kind: 'ping-req'; readonly sequence: number; readonly target: string; readonly nackAfterMs: number }
  | { readonly kind: 'ack'; readonly sequence: number }
  /** The request arrived, but the target has not answered so far (Lifeguard, LHA-Probe). */
  | { readonly kind: 'nack'; readonly sequence: number }
  /** The rumors hold all that the sender knows. `answer` says whether it wants the same in return. */
  | { readonly kind: 'sync'; readonly answer: 'wanted' | 'given' };

export interface SwimMessage {
  readonly from: Peer;
  readonly body: SwimBody;
  readonly rumors: readonly Rumor[];
}

/** Whether a rumor replaces the current belief, by the total order of SWIM's section 4.2. */
export function overrides(rumor: Said, believed: Said): boolean {
  if (rumor.incarnation !== believed.incarnation) return rumor.incarnation > believed.incarnation;
  return RANK[rumor.standing] > RANK[believed.standing];
}

type Said = Pick<Rumor, 'incarnation' | 'standing'>;

const RANK: Readonly<Record<SwimPeerStatus, number>> = { alive: 0, suspect: 1, dead: 2, left: 3 };
