// Answers the questions by which clients of Redis Sentinel find the primary and its replicas. It does no I/O.
import { createHash } from 'node:crypto';
import type { ReadableReplica } from '@reknit/engine';
import type { Address, PrimaryAddress } from '../route-protocol.js';
import type { Reply } from './resp.js';

export interface Topology {
  readonly name: string;
  readonly self: Address;
  /** The last one that was known, also if it no longer serves. */
  readonly primary: PrimaryAddress | undefined;
  readonly isServing: boolean;
  readonly replicas: readonly ReadableReplica[];
  readonly otherSentinels: readonly Address[];
}

/** Clients choose their commands by the version. */
export const VERSION = '7.0.0';

export const nameOf = ({ address, port }: Address): string => `${address}:${port}`;
export const idOf = ({ address, port }: Address): string => createHash('sha1').update(`${address} ${port}`).digest('hex');

const describe = (server: Address, fields: Readonly<Record<string, string>>): Reply => ({
  fields: {
    name: nameOf(server),
    ip: server.address,
    port: `${server.port}`,
    runid: idOf(server),
    ...fields,
  },
});

function primariesOf({ name, primary, isServing, replicas, otherSentinels }: Topology): readonly Reply[] {
  if (primary === undefined) return [];
  return [
    describe(primary, {
      name,
      flags: isServing ? 'master' : 's_down,o_down,master',
      'role-reported': 'master',
      'config-epoch': `${primary.epoch}`,
      'num-slaves': `${replicas.length}`,
      'num-other-sentinels': `${otherSentinels.length}`,
    }),
  ];
}

const replicasOf = ({ primary, replicas }: Topology): Reply =>
  replicas.map((replica) =>
    describe(replica, {
      flags: 'slave',
      'role-reported': 'slave',
      'master-link-status': replica.isStreaming ? 'ok' : 'err',
      'master-host': primary?.address ?? '?',
      'master-port': `${primary?.port ?? 0}`,
    }),
  );

/** @param words those after SENTINEL */
export function discover([question = '', asked]: readonly string[], topology: Topology): Reply {
  const { name, primary, isServing, otherSentinels, self } = topology;
  const ifKnown = (reply: Reply | undefined): Reply =>
    (asked === name && reply) || { error: 'ERR No such master with that name' };
  switch (question.toLowerCase()) {
    case 'get-master-addr-by-name':
      return asked === name && isServing && primary !== undefined ? [primary.address, `${primary.port}`] : { missing: 'list' };
    case 'masters':
      return primariesOf(topology);
    case 'master':
      return ifKnown(primariesOf(topology)[0]);
    case 'replicas':
    case 'slaves':
      return ifKnown(replicasOf(topology));
    case 'sentinels':
      return ifKnown(otherSentinels.map((each) => describe(each, { name: idOf(each), flags: 'sentinel' })));
    case 'myid':
      return idOf(self);
    default:
      return {
        error: `ERR unknown subcommand '${question}': this port serves only discovery; use  reknit status  or  reknit switchover ${name}`,
      };
  }
}

export function infoOf({ name, self, primary, isServing, replicas, otherSentinels }: Topology): string {
  const counts = `slaves=${replicas.length},sentinels=${otherSentinels.length + 1}`;
  const status = `name=${name},status=${isServing ? 'ok' : 'odown'}`;
  const known = primary === undefined ? [] : [`master0:${status},address=${primary.address}:${primary.port},${counts}`];
  const server = [`redis_version:${VERSION}`, 'redis_mode:sentinel', `run_id:${idOf(self)}`, `tcp_port:${self.port}`];
  return ['# Server', ...server, '', '# Sentinel', `sentinel_masters:${known.length}`, ...known, ''].join('\r\n');
}
