// The upgrade that users make next.
import { testSideBySide } from '../scenarios/rolling-upgrade.js';
import { LAST_RELEASE } from '../support/releases.js';

await testSideBySide(LAST_RELEASE);
