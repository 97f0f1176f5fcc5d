// Looks for each component's executable as the kernel will, so that a missing one is reported before anything starts.
import { statSync } from 'node:fs';
import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { envFileEntries, findMissingProgram, instantiate, launchObstacle, type ProcessInstance } from '@reknit/launch';
import { backupObstacle, kindObstacle } from '@reknit/programs';
import { orElse } from '../../common/files.js';
import { OperationError } from '../../common/operation-error.js';
import { isFixed } from '../layout/fleet-host.js';

/**
 * @param warn with it, a backup that cannot work is only a warning
 * @throws OperationError for the first one that cannot be run
 */
export function requireExecutables(components: readonly ProcessComponent[], warn?: (text: string) => void): void {
  for (const component of components.filter((each) => isStartedByAgent(each) && isFixed(each))) {
    const instance = instantiate(component, { instance: 1, port: component.ports[0] });
    if (!isDirectory(instance.cwd))
      throw new OperationError(
        `the working directory of ${component.name} does not exist: ${instance.cwd}`,
        'create it, or choose another',
      );
    const obstacle = launchObstacle(instance) ?? kindObstacle(instance);
    if (obstacle !== undefined) throw new OperationError(`cannot run ${component.name}: ${obstacle}`, 'then try again');
    // The hook may be what builds or fetches the program.
    if (instance.hooks?.['before-start'] === undefined) refuseMissing(component.name, withEnvFiles(instance));
    checkBackup(component.name, instance, warn);
  }
}

function checkBackup(name: string, instance: ProcessInstance, warn: ((text: string) => void) | undefined): void {
  const obstacle = backupObstacle(instance);
  if (obstacle === undefined) return;
  if (warn === undefined) throw new OperationError(`cannot back up ${name}: ${obstacle}`, 'then try again');
  warn(`${name} starts without a working backup: ${obstacle}`);
}

/** An env file may set the PATH. */
export const withEnvFiles = (instance: ProcessInstance): ProcessInstance => ({
  ...instance,
  env: { ...Object.fromEntries(envFileEntries(instance)), ...instance.env },
});

/** @throws OperationError when the command names no program that can be run */
export function refuseMissing(name: string, program: Pick<ProcessInstance, 'command' | 'cwd' | 'env'>): void {
  const missing = findMissingProgram(program);
  if (missing !== undefined) throw new OperationError(`cannot run ${name}: ${missing.cause}`, missing.cure);
}

const isDirectory = (path: string): boolean => orElse(() => statSync(path).isDirectory(), false);
