// These faults hit declared components instead of members.
import { DATABASE_SUBJECT, FRONT_SUBJECT } from '../sample-services/sample-services.js';
import type { HealingFault } from './healing-fault.js';

export const COMPONENT_CRASH: HealingFault = {
  kind: 'component-crash',
  subject: FRONT_SUBJECT,
  right: 'crash',
  response: 'heal',
  strike: ({ sampleServices }) => sampleServices?.processOf(FRONT_SUBJECT)?.end({ code: undefined, signal: 'SIGKILL' }, 'ended'),
};

/** The dependant fails too, but must be left alone. Only the hung component is repaired. */
export const DEPENDENCY_DOWN: HealingFault = {
  kind: 'dependency-down',
  subject: DATABASE_SUBJECT,
  right: 'hang',
  alsoRight: ['dependency-down'],
  response: 'heal',
  spreads: 'to others',
  strike: ({ sampleServices }) => sampleServices?.processOf(DATABASE_SUBJECT)?.stop(),
};

/** The program exits at each start until it is moved to another port, which only a declared ladder does. */
export const PORT_TAKEN: HealingFault = {
  kind: 'port-taken',
  subject: FRONT_SUBJECT,
  right: 'crash-loop',
  response: 'heal',
  declare: ({ sampleServices }) => sampleServices?.declareMoves(),
  strike: (scene) => {
    scene.sampleServices?.takePort();
    COMPONENT_CRASH.strike(scene);
  },
};

/** The declaration was changed for the worse while the program ran, and this shows only at its next start. */
export const BAD_CHANGE: HealingFault = {
  kind: 'bad-change',
  subject: FRONT_SUBJECT,
  right: 'config-error',
  response: 'heal',
  declare: ({ sampleServices }) => sampleServices?.declareBadly(),
  strike: COMPONENT_CRASH.strike,
};
