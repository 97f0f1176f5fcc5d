export {
  ALL_DISKS_LOST,
  DATABASE_KINDS,
  type DatabaseKind,
  type DatabaseSubject,
  DRILL_WORDS,
  DROPPED_TABLE,
  type DrillSubject,
  FAULT_KINDS,
  nameOfSubject,
  parseSubject,
  SHARD_LOST,
} from './drill/subjects.js';
