// The upgrade that users make next, as `reknit upgrade` makes it on three machines.
import { testUpgradeOfMachines } from '../scenarios/rolling-upgrade.js';
import { LAST_RELEASE } from '../support/releases.js';

testUpgradeOfMachines(LAST_RELEASE);
