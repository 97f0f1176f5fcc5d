// Maps the settings of a member to the options of the store.
import { setImmediate } from 'node:timers/promises';
import { derivedSecret } from '@reknit/base';
import { createSha256, saveSnapshotStream } from '@reknit/etcd-snapshot/node';
import { addressOfUrl } from '@reknit/runtime';
import type { Bootstrap, MemberOptions } from '@reknit/store';
import { authOptions } from './auth-options.js';
import type { MemberSettings } from './flags/settings.js';
import { memoryShare } from './memory-share.js';
import { memberPagesHome } from './pages-home.js';

export function memberOptions(settings: MemberSettings, { initialCluster, token }: Bootstrap): MemberOptions {
  const { membership, quota } = settings;
  return {
    name: settings.name,
    dataDirectory: settings.dataDirectory,
    ...settings.limits,
    initialCluster,
    initialClusterState: membership.initial.state,
    joinsByName: membership.initial.joinsByName,
    token,
    secret: membership.secret ?? derivedSecret(token),
    listenPeers: membership.listenPeerUrls.map(addressOfUrl),
    advertiseClientUrls: settings.advertiseClientUrls,
    advertiseKeyspaceUrls: settings.advertiseKeyspaceUrls,
    rebuildReplicasAfter: settings.rebuildReplicasAfter,
    placement: settings.placement,
    copyBytesPerSecond: settings.copyBytesPerSecond,
    ...(membership.protocol === undefined ? {} : { protocol: membership.protocol }),
    ...(quota.bytes === undefined ? {} : { quotaBytes: quota.bytes }),
    ...authOptions(settings.auth),
    learnersMax: membership.learnersMax,
    strictReconfigCheck: membership.strictReconfigCheck,
    autoCompaction: settings.compaction,
    corruptionChecks: settings.corruptionChecks,
    notServingWhileDefragmenting: settings.defragmentation.stopsServing,
    memoryShare: memoryShare(),
    processorTime,
    createSha256,
    saveSnapshot: (path, chunks, done) => void saveSnapshotStream(path, paced(chunks)).then(() => done(undefined), done),
    pagesHome: memberPagesHome,
  };
}

/** Lets the member work between two chunks. */
async function* paced(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) {
    yield chunk;
    await setImmediate();
  }
}

/** Returns the CPU time of all threads of this process, in milliseconds. */
function processorTime(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
