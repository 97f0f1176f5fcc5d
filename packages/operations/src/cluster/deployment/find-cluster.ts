// Finds the cluster that a command addresses: --endpoints, else REKNIT_DATA, else REKNIT_ENDPOINTS, else the deployment of the current
// folder or of this user's last `reknit up`. The agent can be reached only through a directory: the named one, or that of the last `up`, which is also matched by its
// endpoints.
import { invalidError } from '../../common/operation-error.js';
import { environment } from '../../common/platform.js';
import { readAgentConfig } from '../layout/agent-config.js';
import { clientUrls, readLayout, secretPath } from '../layout/layout.js';
import type { ClusterAccess } from './connections.js';
import { chooseDefault } from './default-choice.js';
import { readLastUp } from './last-up.js';
import { locateDirectory } from './moved-directory.js';
import { NoDeployment } from './nearby-fleet.js';
import { adviceToStart } from './require-linux.js';

export interface FoundCluster extends ClusterAccess {
  readonly dataDir: string | undefined;
}

/** The value of --endpoints, or a cluster that the caller has found already. */
export type ClusterChoice = string | FoundCluster | undefined;

export function findCluster(given: ClusterChoice): FoundCluster {
  if (typeof given === 'object') return given;
  const data = nonEmpty(environment().REKNIT_DATA);
  if (given === undefined && data !== undefined) return clusterIn(data);
  const named = given ?? nonEmpty(environment().REKNIT_ENDPOINTS);
  const last = named === undefined ? chooseDefault() : readLastUp();
  if (named !== undefined) {
    const parsed = parseEndpoints(named, given === undefined ? 'REKNIT_ENDPOINTS' : '--endpoints');
    // HOST:PORT also names a member of the last `up` that uses TLS.
    const endpoints = parsed.map((url) => last?.endpoints.find((known) => known === url.replace(/^http:/, 'https:')) ?? url);
    const isLast = last?.endpoints.some((endpoint) => endpoints.includes(endpoint)) ?? false;
    return withAccess({ endpoints, dataDir: isLast ? last?.dataDir : undefined });
  }
  if (last !== undefined) return withAccess(withPresentHosts(last));
  throw new NoDeployment(
    'no cluster is known here',
    adviceToStart('start one with  reknit up , or name one with --endpoints 127.0.0.1:2379'),
    'unreachable',
  );
}

/** The layout in the directory gives the endpoints, even if it is not that of the last `up`. */
export function clusterIn(data: string): FoundCluster {
  const dataDir = locateDirectory(data);
  const layout = readLayout(dataDir);
  if (layout !== undefined) return withAccess(withPresentHosts({ dataDir, endpoints: clientUrls(layout) }));
  throw invalidError(`there is no cluster in ${dataDir}`, 'name its directory with --data or REKNIT_DATA');
}

/** The hosts of a fleet may have changed since the start. */
function withPresentHosts(cluster: FoundCluster & { readonly dataDir: string }): FoundCluster {
  const config = readAgentConfig(cluster.dataDir);
  return config?.roster === undefined ? cluster : { ...cluster, endpoints: config.clientEndpoints };
}

export interface ClusterFlags {
  readonly data?: string;
  readonly endpoints?: string;
}

/** A named directory comes before the environment and the last `up`. */
export function clusterOf({ data, endpoints }: ClusterFlags): FoundCluster {
  if (data === undefined) return findCluster(endpoints);
  const found = clusterIn(data);
  return endpoints === undefined ? found : { ...found, endpoints: findCluster(endpoints).endpoints };
}

/** The secret has moved with its directory. */
function secretIn(dataDir: string): string | undefined {
  const config = readAgentConfig(dataDir);
  return config && (config.secretFile === secretPath(config.dataDir) ? secretPath(dataDir) : config.secretFile);
}

/** The agent's secret serves for a cluster whose directory is known, and REKNIT_SECRET_FILE for any other. */
function withAccess(cluster: FoundCluster): FoundCluster {
  const own = cluster.dataDir === undefined ? undefined : secretIn(cluster.dataDir);
  const secretFile = own ?? nonEmpty(environment().REKNIT_SECRET_FILE);
  return withTls(secretFile === undefined ? cluster : { ...cluster, secretFile });
}

/** The agent's certificate serves for a cluster whose directory is known, and etcdctl's variables for any other. */
function withTls(cluster: FoundCluster): FoundCluster {
  const own = cluster.dataDir === undefined ? undefined : readAgentConfig(cluster.dataDir)?.tls;
  if (own !== undefined) return { ...cluster, tls: own };
  if (!cluster.endpoints.some((url) => url.startsWith('https:'))) return cluster;
  const { ETCDCTL_CACERT, ETCDCTL_CERT, ETCDCTL_KEY } = environment();
  return { ...cluster, tls: { ca: nonEmpty(ETCDCTL_CACERT), cert: nonEmpty(ETCDCTL_CERT), key: nonEmpty(ETCDCTL_KEY) } };
}

const nonEmpty = (text: string | undefined): string | undefined => (text === '' ? undefined : text);

/** @param source the flag or variable that an error names */
export function parseEndpoints(text: string, source: string): readonly string[] {
  return text.split(',').map((part) => {
    const match = /^(?:(https?):\/\/)?([^/:\s]+|\[[^\]]+\]):(\d+)\/?$/.exec(part.trim());
    if (match !== null && Number(match[3]) < 65_536) return `${match[1] ?? 'http'}://${match[2]}:${match[3]}`;
    throw invalidError(
      `${source} holds ${JSON.stringify(part)}`,
      'write HOST:PORT, http://HOST:PORT or https://HOST:PORT, several separated by commas',
    );
  });
}
