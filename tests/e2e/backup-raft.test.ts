import { testBackupUnderLoad } from '../scenarios/backup-under-load.js';

testBackupUnderLoad('raft');
