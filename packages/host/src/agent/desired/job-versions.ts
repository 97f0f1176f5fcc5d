// Names the version of a migration by what it runs: its command, its environment and its directory.
import { slowDigest } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import type { JobVersion } from '@reknit/model';
import { withReleases } from '@reknit/programs';
import { isMigration, type RolloutRecord } from '@reknit/rollout';
import type { Declaration } from './rollout.js';

const digestOf = ({ name, command, env, cwd, release = cwd }: ProcessComponent): string =>
  slowDigest(JSON.stringify([command, Object.entries(env).sort(), release]), `reknit job ${name}`);

/** @param inEffect the components as they would be started now */
export function versionOfJob(
  name: string,
  inEffect: readonly ProcessComponent[],
  { declaration, fleet, previous, rollout }: RolloutRecord<Declaration>,
): JobVersion | undefined {
  // The dependants of a new migration are not in effect before it has finished.
  const all = [...inEffect, ...declaration.components];
  // A start follows the link, which somebody may have pointed back at an older release.
  const [job] = withReleases(inEffect.filter((each) => each.name === name && isMigration(each, all)));
  const isChanging = rollout?.phase === 'applying' && rollout.onFailure === 'restore';
  const replaced = isChanging ? previous?.components.find((each) => each.name === name) : undefined;
  return job && { digest: digestOf(job), revision: fleet?.revision, replaces: replaced && digestOf(replaced) };
}
