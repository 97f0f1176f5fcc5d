// --force-new-cluster on a self-healing member. All pods of a StatefulSet share their flags, so this one says nothing about which of them
// is the survivor. The member therefore starts as usual, and gives up the others only if no majority of the recorded voters answers.
import type { Millis } from '@reknit/base';
import { addressOfUrl, DiskError } from '@reknit/runtime';
import { StartError } from '../../start-error.js';
import { unusable } from '../../storage/data-directory.js';
import { orderForcedRecovery } from '../../unsafe-recovery/force-new-cluster.js';
import { orderedToContinueAlone } from '../../unsafe-recovery/order.js';
import type { ClusterMember } from '../identity.js';
import { askToJoin } from '../join.js';
import { heardIn, inquiryOf } from './inquiry.js';
import type { CheckedMember } from './self-checks.js';

/** Peers that restart at the same time get new addresses, and the DNS of Kubernetes keeps the old ones for 30 s. */
const SILENT_FOR: Millis = 35_000;
const BETWEEN_ROUNDS: Millis = 1000;

type VoterState = 'running' | 'without-data' | 'silent';

/** Call this once, when the member listens. It does nothing for one that is new or alone. */
export function forceUnlessMajorityAnswers(member: CheckedMember & { readonly isJoining: boolean }): void {
  const { clock, log } = member.runtime;
  if (member.directory.genesis?.started !== true || member.isJoining || member.cluster.members.length === 1) return;
  log.log('warn', '--force-new-cluster takes effect unless a majority of the members answers', { withinMs: SILENT_FOR });
  const deadline = clock.now() + SILENT_FOR;
  const round = (): void =>
    askVoters(member, (states) => {
      if (member.closed) return;
      const areMajority = (...counted: VoterState[]): boolean =>
        states.filter((state) => counted.includes(state)).length * 2 > states.length;
      if (areMajority('running') || member.group('_system')?.hasLeader === true)
        log.log('warn', 'ignoring --force-new-cluster, because a majority of the members answers; remove the flag');
      else if (areMajority('running', 'silent') && clock.now() < deadline) clock.after(BETWEEN_ROUNDS, round);
      else member.fail(force(member));
    });
  clock.after(BETWEEN_ROUNDS, round);
}

function askVoters({ runtime, options, self, cluster }: CheckedMember, done: (states: readonly VoterState[]) => void): void {
  const voters = cluster.members.filter(({ role }) => role === 'voter');
  const states: VoterState[] = [];
  const note = (state: VoterState): void => {
    if (states.push(state) === voters.length) done(states);
  };
  const ask = ({ peerUrls }: ClusterMember): unknown =>
    askToJoin(runtime, options.secret, addressOfUrl(peerUrls[0]!), inquiryOf(self.name), (answer) => {
      const heard = heardIn(answer);
      if (typeof heard === 'string') note('silent');
      else note(answer.kind === 'report' && (heard.isEmpty || heard.living.length === 0) ? 'without-data' : 'running');
    });
  for (const voter of voters) {
    if (voter.nodeId === self.nodeId) note('running');
    else ask(voter);
  }
}

/** Returns the failure that ends this attempt. */
function force({ runtime, directory, cluster, self }: CheckedMember): StartError {
  try {
    orderForcedRecovery(runtime, directory, cluster, self);
    return orderedToContinueAlone();
  } catch (error) {
    if (error instanceof DiskError) return unusable(runtime.disk, directory.path, error);
    if (error instanceof StartError) return error;
    throw error;
  }
}
