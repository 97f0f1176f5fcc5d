// The parts of reknit.yaml that are the same in every world.
import { OPEN_REDIS, OWN_REDIS } from '../support/redis-choices.js';
import { type Component, componentsOf, DECLARED, type Deployment, type Edition, INSTANCES, isFleet, JOB } from './world.js';

export interface Programs {
  /** The address on which the programs listen. */
  readonly address: string;
  firstPortOf(component: Component): number;
  /** Only a world with checked clients has it. */
  proxyPortOf?(component: Component): number;
  /** What a world adds to a component, such as its command. */
  fieldsOf(name: Component | typeof JOB): object;
}

export const upstreamFileOf = (host: string): string => `upstreams-${host}`;

export const SHARDS = 2;
const REDIS = { maxmemory: '20mb', 'repl-backlog-size': '1mb', appendonly: 'no', save: '' };

export function declareComponents(deployment: Deployment, edition: Edition, programs: Programs): object {
  const { hosts, workload } = deployment;
  const { everyMs, timeoutMs, failures } = DECLARED.probe;
  const inFleet = (fields: object): object => (isFleet(deployment) ? fields : {});
  const upstreams = hosts.map((host) => ({
    file: upstreamFileOf(host),
    format: 'nginx',
    reload: ['true'],
    ...inFleet({ hosts: [host] }),
  }));
  const proxyOf = (name: Component): object => (deployment.hasClients ? { proxy: programs.proxyPortOf!(name) } : {});
  const program = (name: Component): object => ({
    driver: 'process',
    instances: INSTANCES[name],
    reload: 'SIGWINCH',
    start: { within: `${DECLARED.startWithinMs}ms` },
    detect: [{ http: `http://${programs.address}:\${port}/`, every: `${everyMs}ms`, timeout: `${timeoutMs}ms`, failures }],
    ...inFleet({ whenCutOff: name === 'orders' ? 'stop' : 'run' }),
    ...(deployment.hasProxy === true && name === 'web' && { upstreams }),
    ...proxyOf(name),
    ...(workload === 'jobs' && { recover: { dependsOn: [JOB] } }),
  });
  const database = {
    driver: workload,
    // The rounds of one seed make more failovers than the default allows.
    replication: { budget: 100, ...proxyOf('db') },
    data: `data/\${subject}`,
    ...(isFleet(deployment) ? { hosts } : { instances: INSTANCES.db }),
    ...(workload === 'redis' && { ...OWN_REDIS, settings: REDIS }),
  };
  const job = { driver: 'process', oneShot: true, env: { VERSION: edition.web }, ...inFleet({ hosts: hosts.slice(-1) }) };
  const declare = (name: Component): object => ({
    ...(name === 'db' ? database : program(name)),
    ports: programs.firstPortOf(name),
    env: { VERSION: edition[name], ...(name === 'db' && workload === 'redis' && OPEN_REDIS.env) },
    ...programs.fieldsOf(name),
  });
  return {
    ...(workload === 'jobs' && { [JOB]: { ...job, ...programs.fieldsOf(JOB) } }),
    ...Object.fromEntries(componentsOf(deployment).map((name) => [name, declare(name)])),
  };
}
