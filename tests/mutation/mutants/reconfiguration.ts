// Mutants that break a change of voters, so that two configurations act at once or neither can.
import type { Mutant } from '../mutant.js';

const common = { part: 'reconfiguration', search: { kind: 'reconfiguration' } } as const;
const STOPPABLE = 'https://lamport.azurewebsites.net/pubs/reconfiguration-tutorial.pdf';

export const RECONFIGURATION_MUTANTS: readonly Mutant[] = [
  {
    ...common,
    name: 'applied-beyond-the-stop-sign',
    why: 'Entries after a stop-sign are applied, although the next epoch decides other entries at those indexes.',
    reference: { text: 'Lamport, Malkhi, Zhou 2010, Reconfiguring a State Machine: stoppable state machines', url: STOPPABLE },
    edits: [
      {
        file: 'packages/store/consensus/src/reconfiguration/ending.ts',
        find: 'effects.commit.slice(0, at + 1)',
        replace: 'effects.commit.slice()',
      },
      {
        file: 'packages/store/consensus/src/reconfiguration/ending.ts',
        find: 'endNamedBy(state, last!)',
        replace: 'endNamedBy(state, commit[at]!)',
      },
    ],
  },
  {
    ...common,
    name: 'old-members-leave-early',
    why: 'A removed member leaves before a majority has begun the next epoch, so old entries can be lost.',
    reference: { text: 'Lamport, Malkhi, Zhou 2010, Reconfiguring a State Machine', url: STOPPABLE },
    edits: [
      {
        file: 'packages/store/consensus/src/reconfiguration/end-announcement.ts',
        find: 'announcement?.decided === true',
        replace: 'announcement !== undefined',
      },
    ],
  },
];
