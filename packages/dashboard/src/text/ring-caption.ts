// The words below the number of shards in the middle of a hash ring.
import { t } from './translate.js';

export function ringCaption(shards: number, replicas: number): string {
  const noun = shards === 1 ? 'shard' : 'shards';
  return replicas === 1 ? t(`${noun} × 1 replica`) : t(`${noun} × {n} replicas`, { n: replicas });
}
