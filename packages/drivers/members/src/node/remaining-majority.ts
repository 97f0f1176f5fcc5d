// Asks the cluster whether it would keep its majority without one member. This is needed when other agents supervise the
// remaining members.
import type { Millis } from '@reknit/base';
import type { Client } from '@reknit/client';
import { type ActingNode, flagOf } from './node-actions.js';

const ASK_TIMEOUT_MS: Millis = 2000;

/** Returns why the others would be no majority, or undefined if they would be one. Rejects if no quorum answers. */
export async function lackWithout(client: Client, node: ActingNode): Promise<string | undefined> {
  const follows = (url: string | undefined): Promise<boolean> =>
    url === undefined
      ? Promise.resolve(false)
      : client.maintenance.status(url, { timeoutMs: ASK_TIMEOUT_MS }).then(
          ({ leader }) => leader !== 0n,
          () => false,
        );
  const { members } = await client.cluster.memberList({ timeoutMs: ASK_TIMEOUT_MS });
  const voters = members
    .filter(({ isLearner }) => !isLearner)
    .map((member) => ({ ...member, name: member.name || declaredName(node, member.peerURLs) }));
  const others = voters.filter((member) => member.name !== node.name);
  const answers = await Promise.all(others.map(({ clientURLs }) => follows(clientURLs[0])));
  const left = answers.filter(Boolean).length;
  const silent = others.filter((_, at) => answers[at] !== true).map((member) => member.name);
  if (left * 2 > voters.length) return undefined;
  return `would leave ${left} of ${voters.length}, no majority${silent.length === 0 ? '' : `: ${silent.join(', ')} does not answer`}`;
}

/** The list has no name for a member that has not published its attributes yet, but the node's flags may have one. */
function declaredName(node: ActingNode, peerUrls: readonly string[]): string {
  const peers = (flagOf(node, 'initial-cluster') ?? '').split(',').map((entry) => entry.split('='));
  return peers.find(([, url = '']) => peerUrls.includes(url))?.[0] ?? peerUrls.join(',');
}
