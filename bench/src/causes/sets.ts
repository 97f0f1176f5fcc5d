import type { Fault } from './fault.js';
import { DECOYS } from './faults/decoys.js';
import { HELD_OUT } from './faults/held-out.js';
import { IN_PROGRAMS } from './faults/in-programs.js';
import { IN_SERVERS } from './faults/in-servers.js';
import { REPORTED } from './faults/reported.js';

export const SETS: Readonly<Record<string, readonly Fault[]>> = {
  programs: IN_PROGRAMS,
  servers: IN_SERVERS,
  reported: REPORTED,
  decoys: DECOYS,
  'held-out': HELD_OUT,
};
