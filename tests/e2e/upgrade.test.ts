// The upgrade that users make next.
import { testSideBySide, testUpgradeOfMachines } from '../scenarios/rolling-upgrade.js';
import { LAST_RELEASE } from '../support/releases.js';

await testSideBySide(LAST_RELEASE);
testUpgradeOfMachines(LAST_RELEASE);
