// Recognises the operator's machine: it has the folder of `reknit init`, and the fleet runs elsewhere.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { OperationError } from '../../common/operation-error.js';

/** The command needs a deployment on this machine, and there is none. */
export class NoDeployment extends OperationError {}

export const isFleetFolder = (dir: string): boolean => ['init.json', 'machines'].every((name) => existsSync(join(dir, name)));

export const nearbyFleetFolder = (): string | undefined => ['.', 'fleet'].find(isFleetFolder);

/** The file for a command that only reads one: ./reknit.yaml, or else that of the fleet's folder. */
export const nearbyFile = (): string | undefined =>
  ['.', nearbyFleetFolder() ?? '.'].map((dir) => join(dir, 'reknit.yaml')).find(existsSync);
