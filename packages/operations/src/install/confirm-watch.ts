// The end of `reknit install` for a file with `watch:`. Any host may be the one that has to page, so each that was started proves it.
import { valuesOf } from '@reknit/config/read';
import type { OnStep } from '../common/progress.js';
import type { PlannedHost } from './check-network.js';
import type { FleetFolder } from './fleet-folder.js';
import { HostError } from './host-error.js';

/** @returns advice for the operator @throws OperationError if a host cannot page */
export async function confirmWatch(
  { text, file }: FleetFolder,
  hosts: readonly PlannedHost[],
  onStep: OnStep,
): Promise<readonly string[]> {
  const { watch, pages = [] } = Object(valuesOf(text));
  const started = hosts.filter(({ plan }) => plan.starts).map(({ host }) => host);
  if (!watch || started.length === 0) return [];
  const canPage = pages?.some((each: object) => !('heartbeat' in each)) === true;
  for (const host of canPage ? started : []) {
    const refusals = await host.testPages();
    if (refusals.length > 0)
      throw new HostError(
        host.name,
        `it watches, but its test page was not accepted (${refusals.join('; ')})`,
        `correct that, and check with  reknit pages test --host ${host.name}`,
      );
    onStep('done', `${host.name}: its test page was accepted`);
  }
  const doubled = hosts.filter(({ host }) => host.machine.facts.hasOwnWatch).map(({ host }) => host.name);
  return [
    ...(canPage ? [] : [`The watch pages nobody; add  pages:  to ${file}, and run  reknit apply --fleet`]),
    ...doubled.map(
      (name) => `${name} also has a watch of its own, which pages too; end it there with  sudo reknit watch --disable`,
    ),
    'See what the hosts have found:  reknit status    reknit dashboard',
  ];
}
