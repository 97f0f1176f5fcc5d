import { describe } from 'vitest';
import { testHalfAppliedRollout } from '../../scenarios/half-applied-rollout.js';
import { story, test } from '../../support/apply-site.js';
import { expectFailure } from '../../support/reknit-command.js';
import { releasedLauncher } from '../../support/released-version.js';
import { RELEASES } from '../../support/releases.js';

const FIRST_RELEASE = releasedLauncher(RELEASES['early 0.1.0']);

describe.concurrent('a declaration', () => {
  test.runIf(FIRST_RELEASE)(
    'is refused by an agent of the first release, and applied once that is replaced',
    async ({ site, expect }) => {
      site.declare({ web: site.web('v1') });
      const old = site.startScript(FIRST_RELEASE!, 'up', '-f', 'reknit.yaml');
      await old.said(/Ctrl-C stops/);
      const before = await site.served();
      expectFailure(await site.command('scale', 'web', '1'), 1, /older version.*reknit up/);
      await old.kill();
      process.kill(site.agent(), 'SIGKILL');
      await site.begin();
      expect(await site.served()).toEqual(before);
      expect(story((await site.apply({ web: site.web('v2') })).steps)).toEqual(['restart web-1 done', 'restart web-2 done']);
    },
  );

  testHalfAppliedRollout(RELEASES['0.1.0']);
  testHalfAppliedRollout(RELEASES['0.3.0']);
  testHalfAppliedRollout(RELEASES['0.4.0']);
  testHalfAppliedRollout(RELEASES['0.5.0']);
});
