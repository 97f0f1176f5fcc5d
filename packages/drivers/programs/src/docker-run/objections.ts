// A singleton must not be declared in a container that the fencing watchdog cannot end.
import type { DeclarationRule, ProcessComponent } from '@reknit/kinds';
import { containerClientIn, isLocalHost, readDockerRun } from '@reknit/owners';
import { dockerRunOf } from './warnings.js';

/** Whether another host may take an instance over, and it must never run twice. */
export const isSingleton = ({ policy }: ProcessComponent): boolean =>
  (policy.hosts?.length ?? 0) > 1 && policy.whenCutOff !== 'run';

export const escapesFencing: DeclarationRule = (component, { isHere }) => {
  const { command, env } = component;
  if (!isSingleton(component) || containerClientIn(command) === undefined) return undefined;
  // The variables and the contexts of this machine say nothing about the daemon of another.
  const run = isHere ? dockerRunOf(component) : readDockerRun(command, {});
  const isRemote = isHere ? run?.host === undefined : !isLocalHost(env.DOCKER_HOST ?? '');
  if (run !== undefined && !isRemote) return undefined;
  return {
    field: 'command',
    text: "starts a container that Reknit cannot end, so it may run on two hosts at once: use a plain  docker run  with this machine's Docker, give it one host, or write  whenCutOff: run  if two copies do no harm",
  };
};
