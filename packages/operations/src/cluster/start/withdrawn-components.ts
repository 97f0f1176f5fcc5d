// A start leaves out what a rollback, a failed deploy or a fall-back has withdrawn, for as long as the file still declares just that.
import { existsSync } from 'node:fs';
import { type AgentConfig, areSameComponents, withdrawnIn } from '@reknit/host/agent';
import type { ProcessComponent } from '@reknit/kinds';
import { withReleases } from '@reknit/programs';
import { isFront } from '@reknit/proxy';

type Components = readonly ProcessComponent[];

export interface StartComponents extends Pick<AgentConfig, 'withdrawn'> {
  readonly components: Components;
  /** The names of those that do not run as the file says. */
  readonly keptBack?: readonly string[];
}

const namesake = (all: Components, { name }: ProcessComponent): ProcessComponent | undefined =>
  all.find((each) => each.name === name);

const isSame = (one: ProcessComponent | undefined, other: ProcessComponent | undefined): boolean =>
  one !== undefined && other !== undefined && areSameComponents([one], [other]);

/** Old releases get deleted, and the withdrawn one is better than none. */
const isStillThere = ({ cwd }: ProcessComponent): boolean => cwd.includes('${') || existsSync(cwd);

export function withoutWithdrawn(declared: Components, last: AgentConfig | undefined): StartComponents {
  const withdrawn = last && withdrawnIn(last);
  if (withdrawn === undefined) return { components: declared };
  const { components: running = [] } = last!;
  const resolved = withReleases(declared);
  // A link that was pointed back is no edit of the file.
  const asDeployed = resolved.map((each) => {
    const { release } = namesake(withdrawn.components, each) ?? {};
    return release && each.release && each.release === namesake(running, each)?.release ? { ...each, release } : each;
  });
  const isUntouched = areSameComponents(withdrawn.components, asDeployed);
  const chosen =
    isUntouched && withdrawn.isRollback === true && running.every(isStillThere)
      ? running
      : resolved.map((each, at) => keptProgram(asDeployed[at]!, { withdrawn: withdrawn.components, running, declared }) ?? each);
  const differing = [...chosen, ...resolved].filter((each) => !isSame(namesake(chosen, each), namesake(resolved, each)));
  const keptBack = [...new Set(differing.map(({ name }) => name))];
  if (keptBack.length === 0) return { components: declared };
  const components = chosen.map((each) => (keptBack.includes(each.name) ? each : namesake(declared, each)!));
  return { components, keptBack, withdrawn: isUntouched ? withdrawn : { components: asDeployed } };
}

/** A database follows its file, because a stop and a start are the way to make a change that has failed while it ran. */
function keptProgram(
  next: ProcessComponent,
  all: Record<'withdrawn' | 'running' | 'declared', Components>,
): ProcessComponent | undefined {
  const [withdrawn, running] = [namesake(all.withdrawn, next), namesake(all.running, next)];
  if (withdrawn === undefined || running === undefined || !isStillThere(running)) return undefined;
  if ((next.replication !== undefined || isFront(next)) && running.fallBack === undefined) return undefined;
  // The file's other components may have taken its ports, and `reknit scale` does not outlast a start.
  const size = { instances: next.instances, ports: next.ports };
  if (!isSame({ ...withdrawn, ...size }, next)) return undefined;
  const removed = all.running.filter((each) => namesake(all.declared, each) === undefined).map(({ name }) => name);
  const dependsOn = running.policy.dependsOn.filter((name) => !removed.includes(name));
  return { ...running, ...size, policy: { ...running.policy, dependsOn } };
}
