// Says where Reknit cannot answer for the container that a component's command starts.
import { attempt, type Millis } from '@reknit/base';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate, prepareLaunch } from '@reknit/launch';
import { containerClientIn, DockerApi, type DockerRun, isDetached, OwnerError, readDockerRun } from '@reknit/owners';

const PING_MS: Millis = 3000;
const UNFOLLOWED = 'so Reknit supervises only the client, and a stop or a restart can leave the container running';

export function containerWarnings(component: ProcessComponent): readonly string[] {
  const { name, command, limits = {} } = component;
  const client = containerClientIn(command);
  if (client === undefined) return [];
  const run = dockerRunOf(component);
  const warnings: string[] = [];
  if (run === undefined)
    warnings.push(
      `it starts a container with ${client}, and not by a plain  docker run , ${UNFOLLOWED}; use that command, or let Docker or a unit own the container and declare it with  container:  or  unit:`,
    );
  else if (run.host === undefined)
    warnings.push(
      `its Docker daemon is not at a socket of this machine, ${UNFOLLOWED}; run Reknit on the daemon's machine, with DOCKER_HOST=unix://PATH`,
    );
  if (run !== undefined && isDetached(run))
    warnings.push('with  --detach  the client exits at once, and Reknit then ends the container; remove that option');
  if (limits.cpu !== undefined) warnings.push('limits.cpu does not reach its container; use the option  --cpus');
  if (limits.files !== undefined) warnings.push('limits.files does not reach its container; use the option  --ulimit nofile=N');
  return warnings.map((warning) => `${name}: ${warning}`);
}

/** Asks the daemon that its `docker run` would use. */
export async function dockerSocketWarnings(component: ProcessComponent): Promise<readonly string[]> {
  const host = dockerRunOf(component)?.host;
  if (host === undefined) return [];
  try {
    await new DockerApi({ ...process.env, DOCKER_HOST: host }).json('GET', '/_ping', PING_MS);
    return [];
  } catch (error) {
    if (!(error instanceof OwnerError)) throw error;
    return [
      `${component.name}: ${error.message}, so Reknit could not end its container; start Docker, and let the agent's user use its socket`,
    ];
  }
}

export function dockerRunOf(component: ProcessComponent): DockerRun | undefined {
  if (containerClientIn(component.command) === undefined) return undefined;
  const instance = instantiate(component, { instance: 1, port: component.ports[0] });
  const env = attempt(() => prepareLaunch(instance, 'if present').options.env) ?? instance.env;
  return readDockerRun([instance.command, ...instance.args], { ...process.env, ...env });
}
