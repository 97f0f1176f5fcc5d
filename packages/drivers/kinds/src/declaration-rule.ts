// The contract of a rule in unsafe-declarations.ts.
import type { ProcessComponent } from './component.js';

export interface Objection {
  /** The field that needs mending, such as `env.REDIS_PASSWORD`. */
  readonly field: string;
  /** It continues a sentence that begins with the field: what is wrong, what would happen, and what to write. */
  readonly text: string;
  /** The deployment does not have this fault yet, even if the component is declared as before. */
  readonly isNew?: boolean;
}

export interface TargetHost {
  readonly hasRootAgent: boolean;
  /** Whether the component runs on this machine. Only then may a rule read its files. */
  readonly isHere: boolean;
}

/** A rule changes nothing and never throws. It does not object to what it cannot know. */
export type DeclarationRule = (component: ProcessComponent, host: TargetHost) => Objection | undefined;
