// Turns `autoCompaction`, `quota`, `rebuildAfter` and `copyRate`, of reknit.yaml or of `startMember`, into flags of `reknit node`.
import type { ClusterSettings } from './schema/cluster.js';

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
