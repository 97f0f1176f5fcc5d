// Finds the cluster that a command addresses: --endpoints, else REKNIT_DATA, else REKNIT_ENDPOINTS, else this user's last `reknit
// up`. The agent can be reached only through a directory: the named one, or that of the last `up`, which is also matched by its
// endpoints.
import { resolve } from 'node:path';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';
import { readLastUp } from './last-up.js';
import { clientUrls, readLayout } from './layout.js';

export interface FoundCluster {
  /** Each has the form `http://host:port`. */
  readonly endpoints: readonly string[];
  readonly dataDir: string | undefined;
}

/** @param given the value of --endpoints */
export function findCluster(given: string | undefined): FoundCluster {
  const data = nonEmpty(process.env.REKNIT_DATA);
  if (given === undefined && data !== undefined) return clusterIn(data);
  const last = readLastUp();
  const named = given ?? nonEmpty(process.env.REKNIT_ENDPOINTS);
  if (named !== undefined) {
    const endpoints = parseEndpoints(named, given === undefined ? 'REKNIT_ENDPOINTS' : '--endpoints');
    const isLast = last?.endpoints.some((endpoint) => endpoints.includes(endpoint)) ?? false;
    return { endpoints, dataDir: isLast ? last?.dataDir : undefined };
  }
  if (last !== undefined) return last;
  throw new CliError(
    'no cluster is known here',
    'start one with  reknit up , or name one with --endpoints 127.0.0.1:2379',
    EXIT.unreachable,
  );
}

/** The layout in the directory gives the endpoints, even if it is not that of the last `up`. */
export function clusterIn(data: string): FoundCluster {
  const dataDir = resolve(data);
  const layout = readLayout(dataDir);
  if (layout !== undefined) return { dataDir, endpoints: clientUrls(layout) };
  throw new CliError(`there is no cluster in ${dataDir}`, 'name its directory with --data or REKNIT_DATA', EXIT.usage);
}

const nonEmpty = (text: string | undefined): string | undefined => (text === '' ? undefined : text);

/** @param source the flag or variable that an error names */
export function parseEndpoints(text: string, source: string): readonly string[] {
  return text.split(',').map((part) => {
    const match = /^(?:http:\/\/)?([^/:\s]+|\[[^\]]+\]):(\d+)\/?$/.exec(part.trim());
    if (match !== null && Number(match[2]) < 65_536) return `http://${match[1]}:${match[2]}`;
    throw new CliError(
      `${source} holds ${JSON.stringify(part)}`,
      'write HOST:PORT or http://HOST:PORT, several separated by commas',
      EXIT.usage,
    );
  });
}
