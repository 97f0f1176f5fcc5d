// Compares where the link in a component's `cwd` leads on the hosts of a fleet. Only the name of the release counts.
import { basename } from 'node:path';
import type { ProcessComponent } from '@reknit/kinds';
import { OperationError } from '../../common/operation-error.js';

type Shares = readonly {
  readonly host: string;
  readonly components: readonly Pick<ProcessComponent, 'name' | 'cwd' | 'release'>[];
}[];

function describeDifference(name: string, shares: Shares): string | undefined {
  const targets = shares.flatMap(({ host, components }) =>
    components.filter((each) => each.name === name).map(({ release, cwd }) => ({ host, path: release ?? cwd })),
  );
  if (new Set(targets.map(({ path }) => basename(path))).size < 2) return undefined;
  return `the cwd of ${name} leads to ${targets.map(({ host, path }) => `${path} on ${host}`).join(', ')}`;
}

export function warningOfLinks(name: string, shares: Shares): readonly string[] {
  const difference = describeDifference(name, shares);
  return difference === undefined ? [] : [`warning: ${difference}`];
}

/**
 * A host that was forgotten would go on serving the old release, and skip the migration if that runs there. A fleet whose hosts have
 * never agreed may name its releases on each host, so it is only warned. @throws OperationError
 */
export function refuseSplitRelease({ present, wanted }: Readonly<Record<'present' | 'wanted', Shares>>): void {
  for (const { name, release } of present.flatMap(({ components }) => components)) {
    const difference = describeDifference(name, wanted);
    if (release !== undefined && difference !== undefined && describeDifference(name, present) === undefined)
      throw new OperationError(
        `nothing was changed, because ${difference}`,
        'point the link at the same release on every host, or change one host by  reknit apply  without --fleet there',
      );
  }
}
