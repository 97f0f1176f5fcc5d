// The part of the test kit that drills use. It needs nothing but Node.js.
export { CheckedWriter, type Write, type WriteConnection } from './checked-writer.js';
export { judgeWrites, longestPauseMs, objectionsTo, objectionsToRestore, termOf, type WriteFindings } from './judge.js';
export { type Flags, type Member, Members, type MembersOptions, reknitNode } from './members.js';
export { freePortBlock, freePorts } from './ports.js';
