// Repairs a shard that has the alarm CORRUPT. The replica that the alarm names reports itself as damaged, so the rebalancer replaces
// it. Once it has lost its vote, the leader disarms the alarm.
import type { NodeId } from '@reknit/consensus';
import type { Logger } from '@reknit/runtime';
import type { Group } from '../group/group.js';

export function repairDivergedReplica(shard: Group, self: NodeId, log: Logger): void {
  const { role, stage } = shard.status;
  const alarms = shard.alarms.raised.filter(({ kind }) => kind === 'corrupt');
  const sound = stage.voters.filter((voter) => !alarms.some(({ member }) => member === voter));
  if (role === 'leader') {
    for (const alarm of alarms.filter(({ member }) => !stage.voters.includes(member)))
      shard.alarmRaiser.disarm(alarm, () =>
        log.log('info', 'a diverged replica is gone: writes are accepted again', { keyspace: shard.name, member: alarm.member }),
      );
  }
  // Alarms can be raised by hand, and must not cost the shard its majority.
  if (!stage.voters.includes(self) || sound.includes(self) || sound.length <= stage.voters.length / 2) return;
  // A leader would send its own state to the replica that replaces it.
  if (role === 'leader') shard.handOver(new Set(sound));
  else shard.damage.note(`keyspace ${shard.name}: its data differ from those of the majority`);
}
