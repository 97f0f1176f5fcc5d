import type { FencingWatchdog } from '@reknit/model';
import type { World } from './world.js';

/** Lives on when the agent is dead. */
export function fencingWatchdogOf(world: World, host: string): FencingWatchdog {
  const release = (): void => world.fencingWatchdogs.get(host)?.cancel();
  return {
    hold: (subjects, until) => {
      if (world.failingWatchdogs.has(host)) throw new Error('no space left on device');
      release();
      const end = (): void => {
        for (const { identity, subject, host: where } of [...world.processes.values()])
          if (where === host && subjects.includes(subject)) {
            world.killedByWatchdog.add(identity.pid);
            world.end(identity.pid, { signal: 'SIGKILL' });
          }
      };
      world.fencingWatchdogs.set(host, world.clock.after(until - world.clock.now(), end));
    },
    hasKilled: ({ pid }) => world.killedByWatchdog.has(pid),
    release,
  };
}
