// Removes a member by its name, through the member of this process.
import type { Millis } from '@reknit/base';
import type { Failure } from '@reknit/grpc';
import type { StoreMember } from '@reknit/store';

/** Most refusals pass: another change is under way, a leader is being elected, or a shard is still being copied. */
const REMOVE_WITHIN_MS: Millis = 30_000;
const ATTEMPT_MS: Millis = 5000;
const RETRY_AFTER_MS: Millis = 250;

export async function removeMember(member: StoreMember, name: string): Promise<void> {
  const { clock } = member.runtime;
  const { members } = member.cluster;
  const named = members.filter((each) => each.name === name);
  const refusal = (why: string): Error => new Error(`cannot remove member ${name}: ${why}`);
  if (named.length !== 1) throw refusal(`the members are ${members.map((each) => each.name || each.nodeId).join(', ')}`);
  const { nodeId } = named[0]!;
  const request = { id: member.newRequestId(), epoch: undefined, change: { kind: 'remove', member: nodeId } } as const;
  const deadline = clock.now() + REMOVE_WITHIN_MS;
  while (!member.closed) {
    // The others may be leaving at the same time.
    if (member.cluster.members.every((each) => each.nodeId === nodeId)) throw refusal('it is the only one; stop it instead');
    const failure = await new Promise<Failure | undefined>((answer) =>
      member.reconfiguration.request(request, ATTEMPT_MS, { done: () => answer(undefined), failed: answer }),
    );
    if (failure === undefined || member.cluster.members.every((each) => each.nodeId !== nodeId)) return;
    if (clock.now() >= deadline)
      throw refusal(`${failure.message}; a removal that has started continues, see  reknit member list`);
    await new Promise<void>((due) => clock.after(RETRY_AFTER_MS, due));
  }
  throw refusal(`member ${member.self.name} has stopped`);
}
