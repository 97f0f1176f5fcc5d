export { ALL_DISKS_LOST, DRILL_WORDS, type DrillSubject, nameOfSubject, parseSubject } from './drill/subjects.js';
