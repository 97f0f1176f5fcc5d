import { expect, test } from 'vitest';
import { watchForLastCopy } from '../../src/failover/beyond-repair.js';

const STATES = {
  sound: { data: 'present', isDamaged: false, lateVolumes: 0 },
  damaged: { data: 'present', isDamaged: true, lateVolumes: 0 },
  'half-rewound': { data: 'broken', isDamaged: false, lateVolumes: 0 },
  empty: { data: 'absent', isDamaged: false, lateVolumes: 0 },
  late: { data: 'absent', isDamaged: false, lateVolumes: 1 },
} as const;

test.each([
  ['half-rewound half-rewound half-rewound', 'half-rewound half-rewound half-rewound', true],
  ['damaged half-rewound empty', 'damaged half-rewound empty', true],
  ['damaged late', 'damaged half-rewound', true],
  ['damaged sound', 'damaged half-rewound', false],
  ['half-rewound sound', 'half-rewound half-rewound', false],
  ['half-rewound sound', 'half-rewound sound', false],
  ['empty empty', 'empty empty', false],
])('copies that a mishap leaves as "%s" and that are now "%s" are beyond repair: %s', (then, now, expected) => {
  const statesOf = (names: string) => names.split(' ').map((name) => ({ ...STATES[name as keyof typeof STATES] }));
  const copies = statesOf(then);
  const isBeyondRepair = watchForLastCopy(copies);
  for (const [at, state] of statesOf(now).entries()) Object.assign(copies[at]!, state);
  expect(isBeyondRepair()).toBe(expected);
});
