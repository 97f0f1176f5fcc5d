// Tells when a change starts a program although a service that it depends on is down. Its probes may then fail in both directions of
// the rollout, whatever the change is.
import { subjectsOf } from '@reknit/config';
import { stateOf } from '@reknit/health';
import type { Running } from '../databases/database-warnings.js';

/** @param started the instances that the change starts; a dependency among them gets its own step first */
export function warningsOfDownDependencies({ components, subjects }: Running, started: readonly string[]): readonly string[] {
  const dependants = components.filter((each) => subjectsOf(each).some((subject) => started.includes(subject)));
  return [...new Set(dependants.flatMap(({ policy }) => policy.dependsOn))].flatMap((name) => {
    const instances = components.filter((each) => each.name === name && each.policy.oneShot !== true).flatMap(subjectsOf);
    const states = subjects.filter(({ subject }) => instances.includes(subject)).map(stateOf);
    const isOut = states.length > 0 && states.every((each) => each === 'stopped' || each === 'down');
    if (!isOut || instances.some((subject) => started.includes(subject))) return [];
    const names = new Set(dependants.filter(({ policy }) => policy.dependsOn.includes(name)).map((each) => each.name));
    const cure = states.includes('down') ? `is down; see  reknit why ${name}` : `is stopped; start it with  reknit start ${name}`;
    return `warning: ${[...names].join(', ')} may fail, because ${name} ${cure}`;
  });
}
