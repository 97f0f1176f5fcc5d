// A rollout can end while an instance is drained: it has failed, or its undrain command has. Such an instance is undrained once it
// serves again, whoever has repaired it.
import { backOffMs, type Millis } from '@reknit/base';
import { isWell } from '@reknit/health';
import type { Command, RolloutView } from './contract.js';
import { drainedSubjects, type RolloutRecord } from './record.js';
import { restraintOn } from './restraint.js';

const LOOK_EVERY_MS: Millis = 1000;

/** The retries have no end, because the instance is degraded meanwhile, and so somebody is paged. */
export const undrainPause = (failures: number): Millis => backOffMs({ first: 10_000, max: 300_000 }, failures);

/** Returns undefined if no instance is left that could be undrained. */
export function nextLateUndrain(view: RolloutView, { declaration, previous, rollout }: RolloutRecord): Command | undefined {
  const status = view.status();
  const components = [...declaration.components, ...(previous?.components ?? [])];
  const drained = (rollout === undefined ? [] : drainedSubjects(rollout)).flatMap((subject) => {
    const owner = components.find((each) => each.rollout?.undrain !== undefined && view.rules.subjectsOf(each).includes(subject));
    const own = status.subjects.find((each) => each.subject === subject);
    if (owner?.rollout === undefined || own === undefined) return [];
    const isLeftAlone = view.beside?.steps.some((step) => step.subject === subject) !== true;
    const serves = isLeftAlone && isWell(own) && restraintOn(status, [subject]) === undefined;
    return [{ subject, settings: owner.rollout, serves }];
  });
  const ready = drained.find(({ serves }) => serves);
  if (ready !== undefined) return { kind: 'undrain', subject: ready.subject, settings: ready.settings };
  return drained.length === 0 ? undefined : { kind: 'wait', for: 'instance', forMs: LOOK_EVERY_MS };
}
