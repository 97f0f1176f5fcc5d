// Looks for each component's executable as the kernel will, so that a missing one is reported before anything starts.
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { envFileEntries, instantiate, launchObstacle, type ProcessComponent, type ProcessInstance } from '@reknit/drivers';
import { orElse } from '../common/files.js';
import { OperationError } from '../common/operation-error.js';
import { isFixed } from './fleet-host.js';

/** @throws OperationError for the first one that cannot be run */
export function requireExecutables(components: readonly ProcessComponent[]): void {
  for (const component of components.filter((each) => each.observe === undefined && isFixed(each))) {
    const instance = instantiate(component, { instance: 1, port: component.ports[0] });
    if (kindOf(instance.cwd) !== 'directory')
      throw new OperationError(
        `the working directory of ${component.name} is not there: ${instance.cwd}`,
        'make it, or name another',
      );
    const obstacle = launchObstacle(instance);
    if (obstacle !== undefined) throw new OperationError(`cannot run ${component.name}: ${obstacle}`, 'then try again');
    // The hook may be what builds or fetches the program.
    if (instance.hooks?.['before-start'] === undefined) refuseMissing(component.name, withEnvFiles(instance));
  }
}

/** An env file may set the PATH. */
export const withEnvFiles = (instance: ProcessInstance): ProcessInstance => ({
  ...instance,
  env: { ...Object.fromEntries(envFileEntries(instance)), ...instance.env },
});

/** @throws OperationError when the command names no program that can be run */
export function refuseMissing(name: string, { command, cwd, env }: Pick<ProcessInstance, 'command' | 'cwd' | 'env'>): void {
  const path = env.PATH ?? process.env.PATH;
  // Without a PATH, the system searches a default one.
  if (path === undefined && !command.includes('/')) return;
  const places = command.includes('/') ? [''] : (path ?? '').split(delimiter);
  const files = places.map((place) => resolve(cwd, place, command)).filter((file) => kindOf(file) === 'file');
  if (files.some(isExecutable)) return;
  const [found] = files;
  if (found !== undefined)
    throw new OperationError(
      `cannot run ${name}: ${found} is not executable`,
      `let it be with  chmod +x ${found}  or name what runs it`,
    );
  const where = command.includes('/')
    ? `there is no program ${resolve(cwd, command)}`
    : `there is no program "${command}" in PATH`;
  const cure = /\s/.test(command)
    ? 'name program and arguments as words of their own'
    : 'see how it is written, or name its path';
  throw new OperationError(`cannot run ${name}: ${where}`, cure);
}

const kindOf = (path: string): 'file' | 'directory' | undefined =>
  orElse(() => (statSync(path).isDirectory() ? 'directory' : 'file'), undefined);

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
