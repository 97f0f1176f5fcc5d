// Passes `autoCompaction`, `quota`, `rebuildAfter` and `copyRate` of reknit.yaml's `cluster` to the members, as flags of `reknit node`.
import { isDeepStrictEqual } from 'node:util';
import type { AgentConfig } from '@reknit/host/agent';
import type { ClusterSettings } from '@reknit/host/components';

const STORAGE_FLAG =
  /^--(auto-compaction-mode|auto-compaction-retention|quota-backend-bytes|rebuild-replicas-after|copy-rate-bytes)=/;

export function storageFlagsOf({
  autoCompaction,
  quotaBytes,
  rebuildAfterMs,
  copyBytesPerSecond,
}: ClusterSettings): readonly string[] {
  const others = [
    ...(quotaBytes === undefined ? [] : [`--quota-backend-bytes=${quotaBytes}`]),
    ...(rebuildAfterMs === undefined ? [] : [`--rebuild-replicas-after=${Math.round(rebuildAfterMs)}ms`]),
    ...(copyBytesPerSecond === undefined ? [] : [`--copy-rate-bytes=${copyBytesPerSecond}`]),
  ];
  if (autoCompaction === undefined) return others;
  const [mode, retention] =
    'revisions' in autoCompaction
      ? ['revision', autoCompaction.revisions]
      : ['periodic', `${Math.round(autoCompaction.retentionMs)}ms`];
  return [`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${retention}`, ...others];
}

export const configuredStorageFlags = (config: AgentConfig | undefined): readonly string[] =>
  config?.nodes[0]?.args.filter((arg) => STORAGE_FLAG.test(arg)) ?? [];

/** A host without members has nothing to change. */
export const changesStorageFlags = (config: AgentConfig | undefined, flags: readonly string[] | undefined): boolean =>
  flags !== undefined && config?.nodes[0] !== undefined && !isDeepStrictEqual(flags, configuredStorageFlags(config));
