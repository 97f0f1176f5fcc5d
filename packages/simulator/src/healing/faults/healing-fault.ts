// These types describe a simulated fault and the expected reaction of the recovery engine. The names are those of the drills on
// real processes.
import type { Millis } from '@reknit/base';
import type { Client } from '@reknit/client';
import type { FaultName } from '@reknit/model';
import type { Prng, World } from '@reknit/runtime/simulated';
import type { Expectation } from '../../checkers/incident-outcome.js';
import type { SampleServices } from '../sample-services/sample-services.js';
import type { SupervisedMember } from '../supervised-member.js';

export interface FaultScene {
  readonly world: World;
  readonly prng: Prng;
  readonly supervisedMembers: readonly SupervisedMember[];
  readonly victim: SupervisedMember;
  readonly sampleServices: SampleServices | undefined;
  /** An external client. */
  readonly client: Client;
  after(delay: Millis, act: () => void): void;
}

export interface HealingFault extends Expectation {
  /** The component that is hit. Without it the chosen member is hit. */
  readonly subject?: string;
  /** The diagnosis of a controller that takes over from a dead agent and cannot read the member's local files. */
  readonly fromOutside?: FaultName;
  /** The fault always hits a member in this role, whichever one was requested. */
  readonly strikes?: 'leader' | 'follower';
  /** The repair waits for an approval, which the simulated operator gives. */
  readonly approved?: true;
  /** The fault ends by itself after this time, so an agent that was dead meanwhile sees nothing. */
  readonly passesAfter?: Millis;
  /** Changes the declaration before the fault. The agent is restarted with it. */
  readonly declare?: (scene: FaultScene) => void;
  readonly strike: (scene: FaultScene) => void;
  /** Removes the cause, whether or not the engine has dealt with it. It is absent if no cause remains. */
  readonly removeCause?: (scene: FaultScene) => void;
}

export const othersIn = ({ supervisedMembers, victim }: FaultScene): readonly SupervisedMember[] =>
  supervisedMembers.filter((supervisedMember) => supervisedMember !== victim);
