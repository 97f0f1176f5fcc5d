// The gate runs these scenarios with the last release.
import { testMixedBackup } from '../scenarios/mixed-backup.js';
import { testSideBySide, testUpgradeOfMachines } from '../scenarios/rolling-upgrade.js';
import { RELEASES } from '../support/releases.js';

await testSideBySide(RELEASES['early 0.1.0']);
testUpgradeOfMachines(RELEASES['early 0.1.0']);
testMixedBackup(RELEASES['0.1.0']);
