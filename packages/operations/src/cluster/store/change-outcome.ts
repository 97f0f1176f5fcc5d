// Tells whether a configuration shows the result of a change. The end of a plan proves nothing, because a cancelled one ends too.
import type { ClusterConfiguration, ConfigurationChange } from '@reknit/client';

export function isInEffect(change: ConfigurationChange, { members, protocol, plan }: ClusterConfiguration): boolean {
  const subject = 'member' in change ? members.find(({ id }) => id === change.member) : undefined;
  const wanted = 'peerUrls' in change ? change.peerUrls.map(normalized) : [];
  const holder = members.find(({ peerUrls }) => peerUrls.some((url) => wanted.includes(normalized(url))));
  switch (change.kind) {
    case 'add':
      return holder !== undefined;
    case 'promote':
      return subject?.role === 'voter';
    case 'remove':
      return subject === undefined;
    case 'update':
      return holder !== undefined && holder === subject;
    case 'replace':
      return subject === undefined && holder !== undefined;
    case 'switch':
      return protocol === change.protocol;
    case 'cancel':
      return plan === undefined || plan.id !== change.plan;
    case 'finish-upgrade':
      return true;
  }
}

const normalized = (url: string): string => (URL.canParse(url) ? new URL(url).origin : url);
