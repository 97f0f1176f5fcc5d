import { rmSync } from 'node:fs';
import { test } from '../support/apply-site.js';
import { releasedLauncher } from '../support/released-version.js';

export function testHalfAppliedRollout(commit: string): void {
  const released = releasedLauncher(commit);
  test.runIf(released)(
    'passes half applied from a released agent to this one and back, and nothing restarts twice',
    async ({ site, expect }) => {
      const agent = ['agent', '--config', site.path('.reknit/agent/config.json')];
      const other = site.web('other', { instances: 1, ports: site.port + 3 });
      site.declare({ web: site.web('v1', { instances: 3 }), other });
      const up = site.startScript(released!, 'up', '-f', 'reknit.yaml');
      await up.said(/Ctrl-C stops/);
      await up.kill();
      for (const held of ['web-1', 'web-2']) site.write(`hold-v2-${held}`);
      site.declare({ web: site.web('v2', { instances: 3 }) });
      const apply = site.startScript(released!, 'apply', '-f', 'reknit.yaml');
      await expect.poll(() => site.versions(4)).toEqual(['v2', 'v1', 'v1', 'other']);
      const [first, , third, removed] = await site.served(4);
      await apply.kill();
      process.kill(site.agent(), 'SIGKILL');

      const current = site.start(...agent);
      rmSync(site.path('hold-v2-web-1'));
      await expect.poll(() => site.versions(2)).toEqual(['v2', 'v2']);
      const [, second] = await site.served();
      await current.kill();
      expect(site.config().rollout?.steps?.map(({ outcome }) => outcome)).toEqual(['done', undefined, undefined, undefined]);
      expect(await site.served(4)).toEqual([first, second, third, removed]);

      site.startScript(released!, ...agent);
      rmSync(site.path('hold-v2-web-2'));
      await expect.poll(() => site.config().rollout?.phase).toBe('applied');
      expect(await site.served(4)).toEqual([first, second, expect.objectContaining({ version: 'v2' }), undefined]);
    },
  );
}
