// Prepares a command that an operator runs beside an instance. It carries none of the instance's marks, so no agent takes it for one of
// its processes.
import { join } from 'node:path';
import type { Disk } from '@reknit/runtime';
import { type ProcessComponent, subjectsOf } from './component.js';
import { instantiate } from './instantiate.js';
import { type Launch, prepareLaunch } from './launch.js';
import { PortAssignments } from './port-assignments.js';

/**
 * @param name one of its instances; any other name stands for the first, even if the component is scaled to 0
 * @throws with cause and cure, when the user or an env file is not usable
 */
export function launchBeside(
  declared: ProcessComponent,
  name: string,
  { disk, directory }: { readonly disk: Disk; readonly directory: string },
): Launch {
  const component = { ...declared, instances: Math.max(1, declared.instances) };
  const subjects = subjectsOf(component);
  const ports = new PortAssignments(component, disk, join(directory, `${component.name}.places.json`));
  return prepareLaunch(instantiate(component, ports.of(subjects.includes(name) ? name : subjects[0]!)));
}
