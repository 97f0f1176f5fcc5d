// A host gets only the components that it may run. The upstream files that it keeps for any other come as a component without instances.
import { LOG_DEFAULTS } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';

/** Returns undefined if the host needs none. No declared name has a dot, so this one is free. */
export function upstreamsComponentOf(component: ProcessComponent, host: string): ProcessComponent | undefined {
  const upstreams = component.upstreams?.filter(({ hosts = [host] }) => hosts.includes(host)) ?? [];
  if (upstreams.length === 0 || (component.policy.hosts ?? [host]).includes(host)) return undefined;
  const name = `${component.name}.upstreams`;
  return {
    driver: 'process',
    name,
    instances: 0,
    command: ['true'],
    cwd: '/',
    env: {},
    ports: [],
    stop: { signal: 'SIGTERM' },
    log: LOG_DEFAULTS,
    config: [],
    detect: [],
    verify: { probes: [] },
    upstreams,
    policy: { mode: 'active', dependsOn: [], maxConcurrent: 1, group: name, hosts: [host], whenCutOff: 'run' },
  };
}
