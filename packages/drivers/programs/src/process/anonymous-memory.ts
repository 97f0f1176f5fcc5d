// Measures the memory of some processes that no file backs, in RAM or in swap.
import { readProcFile, readSlowProcFile } from '@reknit/linux';

const bytesOf = (text: string, ...fields: readonly string[]): number =>
  fields.reduce((sum, field) => sum + 1024 * Number(new RegExp(`^${field}:\\s*(\\d+)`, 'm').exec(text)?.[1] ?? 0), 0);

/**
 * Returns their bytes if those exceed the limit. A page that they share after a fork counts once. For that the kernel walks their page
 * tables, so it is asked on another thread, and only if the plain sum is too high.
 */
export async function anonymousBytesAbove(limitBytes: number, pids: readonly number[]): Promise<number | undefined> {
  const sizes = pids.map((pid) => bytesOf(readProcFile(pid, 'status'), 'RssAnon', 'VmSwap'));
  if (sizes.reduce((sum, size) => sum + size, 0) <= limitBytes) return undefined;
  let shares = 0;
  for (const pid of pids.length > 1 ? pids : [])
    shares += bytesOf(await readSlowProcFile(pid, 'smaps_rollup'), 'Pss_Anon', 'SwapPss');
  // An old kernel or another user's process gives no shares. The largest process is then all that is certain.
  const bytes = Math.max(shares, ...sizes);
  return bytes > limitBytes ? bytes : undefined;
}
