// The seeds in forks.test.ts reach rare situations, and a frame that leaves some nanoseconds later gives another run. They were found with
// founders that report no history and no log positions until the level is stored, and store it once all are heard, and with a handshake
// that carried no level. This file brings that timing back. It changes nothing else after the founding.
import { onTestFinished } from 'vitest';
import { SimulatedNetwork } from '../../../runtime/src/simulated/network.js';
import { Quarantine } from '../../../store/store/src/cluster/quarantine.js';
import { Reconfiguration } from '../../../store/store/src/configuration/reconfiguration.js';
import { Comparison } from '../../../store/store/src/forks/comparison.js';
import { StoreMember } from '../../../store/store/src/member.js';
import { decodeHandshake } from '../../../store/store/src/peers/handshake.js';

const LEVEL_BYTES = 4;
/** The simulated network adds these to each frame. */
const HEADER_BYTES = 8;

/** Until the end of the test, `around` decides whether and how the method runs. */
function wrap<Owner extends object>(
  prototype: Owner,
  name: keyof Owner,
  around: (owner: Owner, run: () => void, given: readonly unknown[]) => unknown,
): void {
  const original = prototype[name] as (...given: unknown[]) => void;
  const wrapped = function (this: Owner, ...given: unknown[]): void {
    around(this, () => original.apply(this, given), given);
  };
  Object.assign(prototype, { [name]: wrapped });
  onTestFinished(() => void Object.assign(prototype, { [name]: original }));
}

/** It holds for one run. */
export function useRecordedTiming(): void {
  const started: StoreMember[] = [];
  const isFounding = ({ directory }: StoreMember): boolean => directory.configuration?.level === undefined;
  const asked = new WeakSet<Comparison>();
  const reports = (comparison: Comparison): boolean =>
    asked.has(comparison) ||
    !started.some((member) => isFounding(member) && [...member.groups].some((group) => group.comparison === comparison));
  wrap(StoreMember.prototype, 'start', (member, run) => started.push(member) && run());
  wrap(Quarantine.prototype, 'onPeerUp', (_, run) => started.every(isFounding) || run());
  wrap(Comparison.prototype, 'onReport', (comparison, run) => asked.add(comparison) && run());
  for (const name of ['beforeSending', 'store'] as const)
    wrap(Comparison.prototype, name, (comparison, run) => reports(comparison) && run());
  wrap(Reconfiguration.prototype, 'tick', (reconfiguration, run) => {
    const now = reconfiguration.applied;
    const awaitsPeers =
      now && now.level === undefined && reconfiguration.participants(now).some(({ level }) => level === undefined);
    if (!awaitsPeers) run();
  });
  wrap(SimulatedNetwork.prototype, 'transmit', ({ links: { faults } }, run, [, given]) => {
    const frame = given as Uint8Array;
    if (!('level' in (decodeHandshake(frame) ?? {}))) return run();
    const [{ bytesPerMs }, bytes] = [faults, frame.length + HEADER_BYTES];
    Object.assign(faults, { bytesPerMs: (bytesPerMs * bytes) / (bytes - LEVEL_BYTES) });
    run();
    Object.assign(faults, { bytesPerMs });
  });
}
