// Gives the instances in a fleet's file the names that the hosts have recorded, in place of those that their positions would give.
import { resolve } from 'node:path';
import type { Millis } from '@reknit/base';
import { frontsOf } from '@reknit/config';
import {
  AgentError,
  askForNames,
  type InstanceName,
  type KnownNames,
  knownNames,
  type RememberedNames,
} from '@reknit/host/agent';
import type { Fleet, ReknitFile } from '@reknit/host/components';
import { givenPlatform } from '../../common/platform.js';
import { readAgentConfig } from '../layout/agent-config.js';
import type { NamedFile } from '../layout/fleet-host.js';
import { assignNames } from './assign-names.js';

/** A host that is down delays a command by this much. The others know its names too. */
const ANSWER_WITHIN_MS: Millis = 3000;

interface Site {
  readonly dataDir: string;
  readonly host: string;
  /** A start must not wait for other hosts if this one knows all names. */
  readonly asks: 'always' | 'if-unknown' | 'never';
}

/** Returns the names that the positions give. They are those of a new fleet. */
function listedNames({ components, fleet }: ReknitFile): readonly InstanceName[] {
  const hosts = Object.keys(fleet?.hosts ?? {});
  return components.flatMap((database) => [
    ...(database.replication?.peers ?? []).flatMap(({ host, port }, at) =>
      host === undefined ? [] : [{ component: database.name, host, number: at + 1, port }],
    ),
    ...frontsOf(database).flatMap(({ name }) => hosts.map((host, at) => ({ component: name, host, number: at + 1 }))),
  ]);
}

/** It changes nothing. @throws OperationError */
export async function withRecordedNames(read: ReknitFile, { dataDir, host, asks }: Site): Promise<NamedFile> {
  const listed = listedNames(read);
  if (read.fleet === undefined || listed.length === 0) return read;
  const config = readAgentConfig(dataDir);
  const own = knownNames(resolve(dataDir), host, config?.components ?? []);
  const isEnough = asks === 'never' || (asks === 'if-unknown' && knowsAll(own, listed));
  const known = [own, ...(isEnough ? [] : await askHosts(read.fleet, read.tls ?? config?.tls))];
  return named(read, { names: assignNames(listed, known) });
}

function knowsAll({ host: own, declared, names }: KnownNames, listed: readonly InstanceName[]): boolean {
  return listed.every(({ component, host, port }) => {
    const isIt = (name: InstanceName): boolean => name.component === component && name.host === host;
    // The proxies of other hosts are not started here.
    if (host !== own && port === undefined) return true;
    const runsHere = listed.some((name) => name.component === component && name.host === own);
    return (runsHere ? declared : names).some(isIt);
  });
}

/** A secret or a certificate that cannot be used is reported by the checks of the start. */
export async function askHosts({ hosts, secretFile }: Fleet, tls: ReknitFile['tls']): Promise<readonly KnownNames[]> {
  const ask = (address: string): Promise<KnownNames | readonly []> =>
    askForNames({ secretFile, tls, runtime: givenPlatform() }, address, ANSWER_WITHIN_MS).catch((error: unknown) => {
      if (error instanceof AgentError) return [];
      throw error;
    });
  return (await Promise.all(Object.values(hosts).map(ask))).flat();
}

/** The peers are sorted by number, so that another order in the file gives the same components. */
function named(read: ReknitFile, instanceNames: RememberedNames): NamedFile {
  const components = read.components.map((component) => {
    const { name, replication } = component;
    const own = instanceNames.names.filter((each) => each.component === name).toSorted((a, b) => a.number - b.number);
    if (replication === undefined || own.length === 0) return component;
    const peers = own.map(({ host, number, port }) => {
      const peer = replication.peers.find((each) => each.host === host)!;
      return { ...peer, subject: `${name}-${number}`, port: port ?? peer.port };
    });
    return { ...component, replication: { ...replication, peers } };
  });
  return { ...read, components, instanceNames };
}
