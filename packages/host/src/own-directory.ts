// A member or an agent may write only to files that it owns. This check runs before anything is written.
import { findUntrusted } from '@reknit/runtime/node';

export interface OwnershipProblem {
  readonly cause: string;
  readonly cure: string;
}

/** Returns why a data directory must not be used, or undefined if it is fine or does not exist yet. */
export function findOwnershipProblem(directory: string): OwnershipProblem | undefined {
  const found = findUntrusted(directory);
  if (found === undefined) return undefined;
  const { path, why, owner } = found;
  if (why === 'link') {
    return {
      cause: `the data directory ${directory} holds a symbolic link, ${path}: writes would go to files outside`,
      cure: 'replace the link by its target, or mount the target there; a link to the whole directory is fine',
    };
  }
  return {
    cause: `the data directory ${directory} is not this user's: ${path} belongs to user ${owner}`,
    cure: `run as that user, or change the owner:  chown -R ${process.getuid?.() ?? ''} ${directory}`,
  };
}
