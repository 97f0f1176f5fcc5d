// Draws the faults and mistakes of one run from its seed. Pure.
import { Prng } from '@reknit/runtime/simulated';
import { type Faults, faultsAfter, isRunning, mendsOf, NO_FAULTS, without } from './faults.js';
import { COMPONENTS, HOSTS, type Step, type StoreKind } from './world.js';

export interface PlannedStep {
  readonly step: Step;
  /** How long the checker watches before the next step. */
  readonly holdMs: number;
}

/** The run mends whatever is still broken after the last step. */
export interface Plan {
  readonly seed: number;
  readonly store: StoreKind;
  readonly steps: readonly PlannedStep[];
}

/** Too short for a page; enough for that of an outage; for that of a host; for that of the backup; for that of a degraded part. */
const HOLDS_MS = [3000, 35_000, 35_000, 35_000, 80_000, 80_000, 80_000, 125_000, 340_000];
/** The backup's condition may lag by a minute, so a shorter fault proves nothing. */
const BACKUP_HOLDS_MS = [70_000, 125_000];
const FAULTS_AT_ONCE_MAX = 3;

const pick = <Item>(random: Prng, items: readonly Item[]): Item => items[random.below(items.length)]!;

/** The holds add up to `durationMs` at most. */
export function drawPlan(seed: number, durationMs: number): Plan {
  const random = new Prng(`truth plan ${seed}`);
  const store = pick<StoreKind>(random, ['members', 'external', 'members']);
  const steps: PlannedStep[] = [];
  let faults = NO_FAULTS;
  for (let leftMs = durationMs; leftMs >= HOLDS_MS[1]!; leftMs -= steps.at(-1)!.holdMs) {
    const mends = mendsOf(faults);
    const possible = mends.filter((mend) => isPossible(mend, faults, store));
    const isMending = random.next() < mends.length / FAULTS_AT_ONCE_MAX + (mends.length > 0 ? 0.15 : 0);
    const step = pick(random, isMending ? possible : drawFaults(random, faults, store));
    const holds = ['break-place', 'change-key'].includes(step.kind) ? BACKUP_HOLDS_MS : HOLDS_MS;
    const fitting = holds.filter((ms) => ms <= leftMs);
    steps.push({ step, holdMs: fitting.length === 0 ? leftMs : pick(random, fitting) });
    faults = faultsAfter(faults, step);
  }
  return { seed, store, steps };
}

const hasStore = (faults: Faults, store: StoreKind): boolean =>
  store === 'external' ? !faults.isStoreLost : HOSTS.filter((host) => isRunning(faults, host)).length >= 2;

/** An operator's command needs its host and the store. */
function isPossible(mend: Step, faults: Faults, store: StoreKind): boolean {
  if (mend.kind === 'end-maintenance') return isRunning(faults, mend.host) && hasStore(faults, store);
  return mend.kind !== 'mend-program' || hasStore(faults, store);
}

/** One candidate of each kind that can be made now. One host always runs, so that there is somebody to ask. */
function drawFaults(random: Prng, faults: Faults, store: StoreKind): Step[] {
  const running = HOSTS.filter((host) => isRunning(faults, host));
  const host = pick(random, running);
  const component = pick(random, COMPONENTS);
  const isStoreUp = hasStore(faults, store);
  const isBackupSound = store === 'members' && faults.backup === undefined;
  const breakProgram = (hosts: typeof running): Step | false =>
    faults.broken[component].length === 0 && {
      kind: 'break-program',
      component,
      hosts,
      how: pick(random, ['crash', '503', 'hang'] as const),
    };
  const breakPlace = (): Step | false =>
    isBackupSound && { kind: 'break-place', how: pick(random, ['remove', 'swap', 'fill', 'damage'] as const) };
  const candidates: (Step | false)[] = [
    { kind: 'nothing' },
    running.length > 1 && { kind: 'lose-hosts', hosts: [host] },
    running.length === 3 && { kind: 'stop-host', host },
    running.length === 3 && store === 'members' && { kind: 'lose-hosts', hosts: without(running, [host]) },
    isStoreUp && store === 'external' && { kind: 'lose-store' },
    breakProgram([host]),
    breakProgram([...HOSTS]),
    isStoreUp && faults.inMaintenance.length === 0 && { kind: 'begin-maintenance', host },
    breakPlace(),
    breakPlace(),
    isBackupSound && { kind: 'change-key' },
    isBackupSound && isStoreUp && { kind: 'trial' },
  ];
  return candidates.filter((step) => step !== false);
}
