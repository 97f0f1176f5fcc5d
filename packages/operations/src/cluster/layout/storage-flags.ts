// Compares the flags that `storageFlagsOf` makes of reknit.yaml with those of the running members.
import { isDeepStrictEqual } from 'node:util';
import type { AgentConfig } from '@reknit/host/agent';

const STORAGE_FLAG =
  /^--(auto-compaction-mode|auto-compaction-retention|quota-backend-bytes|rebuild-replicas-after|copy-rate-bytes)=/;

export const configuredStorageFlags = (config: AgentConfig | undefined): readonly string[] =>
  config?.nodes[0]?.args.filter((arg) => STORAGE_FLAG.test(arg)) ?? [];

/** A host without members has nothing to change. */
export const changesStorageFlags = (config: AgentConfig | undefined, flags: readonly string[] | undefined): boolean =>
  flags !== undefined && config?.nodes[0] !== undefined && !isDeepStrictEqual(flags, configuredStorageFlags(config));
