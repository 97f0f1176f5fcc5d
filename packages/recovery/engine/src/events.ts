import type { Coded } from '@reknit/base/codes';
import type { Incident, PhaseKind } from '@reknit/model';

/** An event for a person who follows the engine. `text` is complete; `incident` is the record as it stands after the event. */
export interface EngineEvent extends Coded {
  /** It rises by one for each event and starts again with each agent process. */
  readonly sequence: number;
  readonly at: number;
  readonly subject?: string;
  readonly text: string;
  readonly about: EventAbout;
}

export type EventAbout =
  | { readonly kind: 'phase'; readonly phase: PhaseKind; readonly incident: Incident }
  /** Progress within a phase: a step, a verification reading, or one of the four times. */
  | {
      readonly kind: 'progress';
      readonly incident: Incident;
      /** It is the work of another host's agent, as the store tells it. After `gives-up` nothing more is told of it here. */
      readonly relay?: 'follows' | 'gives-up';
    }
  /** A decision to act or not to act, outside any incident. */
  | { readonly kind: 'decision' };
