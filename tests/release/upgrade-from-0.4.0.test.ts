// The gate runs these scenarios with the last release.
import { testMixedBackup } from '../scenarios/mixed-backup.js';
import { testSideBySide, testUpgradeOfMachines } from '../scenarios/rolling-upgrade.js';
import { RELEASES } from '../support/releases.js';

await testSideBySide(RELEASES['0.4.0']);
testUpgradeOfMachines(RELEASES['0.4.0']);
testMixedBackup(RELEASES['0.4.0']);
