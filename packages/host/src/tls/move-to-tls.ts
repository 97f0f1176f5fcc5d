// `--move-to-tls` moves a cluster that began in plain text to TLS with one restart of each member, in any order:
//
//   1. A restarted member changes its own peer URL to https, as `member update` would.
//   2. While any member still has an http URL, it also accepts peers in plain text. They prove the secret as before.
//   3. When it knows of no such URL, it closes those sessions and accepts only TLS.
import { type Millis, nextBackOffMs } from '@reknit/base';
import { type Network, usesTls } from '@reknit/runtime';
import type { InitialMember, StoreMember } from '@reknit/store';

const RETRY: { readonly first: Millis; readonly max: Millis } = { first: 200, max: 10_000 };

const isPlain = (url: string): boolean => url.startsWith('http:');

export const hasPlainPeerUrl = ({ cluster }: StoreMember): boolean =>
  cluster.members.some(({ peerUrls }) => peerUrls.some(isPlain));

/** The ids of a cluster are derived from the URLs with which it began, so a member with an empty directory needs those. */
export const asBegun = (members: readonly InitialMember[]): readonly InitialMember[] =>
  members.map((member) => ({ ...member, peerUrls: member.peerUrls.map((url) => url.replace(/^https:/, 'http:')) }));

/** Dials a plain address with and without TLS in turn, because this member may have missed the end of the move. */
export function dialBothWays(network: Network): Network {
  const triedTls = new Set<string>();
  return {
    listen: (address, accept, ready) => network.listen(address, accept, ready),
    connect: (address, handlers) => {
      if (usesTls(address) || triedTls.delete(address)) return network.connect(address, handlers);
      triedTls.add(address);
      return network.connect(`tls:${address}`, handlers);
    },
  };
}

/** Call this when the member is ready. It tries until the URL has changed or the member is closed. */
export function announceHttps(member: StoreMember, pause: Millis = RETRY.first): void {
  const { clock, log } = member.runtime;
  const own = member.cluster.members.find(({ nodeId }) => nodeId === member.self.nodeId);
  const system = member.group('_system');
  if (member.closed || system === undefined || !own?.peerUrls.some(isPlain)) return;
  const peerUrls = own.peerUrls.map((url) => url.replace(/^http:/, 'https:'));
  const change = { kind: 'update', member: own.nodeId, peerUrls } as const;
  member.reconfiguration.request({ id: member.newRequestId(), epoch: undefined, change }, system.requestTimeout, {
    done: () => log.log('info', 'this member has changed its peer URLs to TLS', { peerUrls }),
    failed: ({ message }) => {
      if (member.closed) return;
      log.log('warn', 'the peer URLs are not changed to TLS yet; trying again', { cause: message });
      clock.after(pause, () => announceHttps(member, nextBackOffMs(RETRY, pause)));
    },
  });
}
