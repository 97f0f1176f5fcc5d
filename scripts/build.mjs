// Builds the checkout, as the launcher does when it finds a changed source.
import { join } from 'node:path';
import { build, withLock } from '../packages/cli/bin/build-if-stale.mjs';

const root = join(import.meta.dirname, '..');
if (!withLock(join(root, 'dist'), () => build(root, 'required'))) process.exitCode = 1;
