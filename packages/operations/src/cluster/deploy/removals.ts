// A file or a revision that lacks a database, or all that runs, is more often the wrong one than a decision. So each such name has to be confirmed.

import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { isFront } from '@reknit/proxy';
import { invalidError, type OperationError } from '../../common/operation-error.js';

type Components = readonly ProcessComponent[];

export interface Removal {
  readonly present: Components;
  readonly declared: Components;
  /** With `host`, the other declared components may run elsewhere already, so only an empty file removes all. */
  readonly of: 'deployment' | 'host';
}

/** Returns the names of the removed databases, or all names if no component stays. */
export function graveRemovals({ present, declared, of }: Removal): readonly string[] {
  // A proxy goes with its component, and what others have started is not stopped.
  const own = present.filter((each) => !isFront(each) && isStartedByAgent(each));
  const isDeclared = ({ name }: ProcessComponent): boolean => declared.some((each) => each.name === name);
  const staysAny = of === 'host' ? declared.length > 0 : present.some(isDeclared);
  return own.filter((each) => !isDeclared(each) && (!staysAny || each.replication !== undefined)).map(({ name }) => name);
}

/**
 * @param names all that need a confirmation, also those that have one
 * @param revision the one that a rollback returns to
 */
export function unconfirmedRemoval(names: readonly string[], revision: number | undefined): OperationError {
  const [source, other] =
    revision === undefined
      ? ['the file', 'apply the right file']
      : [`revision ${revision}`, 'name another one from  reknit history '];
  return invalidError(
    `nothing was changed, because ${source} lacks ${names.join(', ')}, which would be stopped and removed`,
    `${other}, or add  --confirm ${names.join(',')}`,
  );
}

export const warningOfRemoval = (names: readonly string[]): string =>
  `warning: removing ${names.join(', ')} needs  --confirm ${names.join(',')}`;

/** Returns the cause and the cure for a command that would start from such a file, and has no `--confirm`. */
export const whyNotStartedFrom = (file: string, names: readonly string[]): readonly [cause: string, cure: string] => [
  `${file} lacks the deployed ${names.join(', ')}`,
  `start with the file that was deployed; only  reknit apply --confirm ${names.join(',')}  removes that`,
];
