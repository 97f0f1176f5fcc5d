// The state of an open run: its address, which follows the browser's, and the clock that plays it.
import { useLayoutEffect, useMemo, useState } from 'preact/hooks';
import { type Address, formatAddress, isGuided, partAfterApproval, scriptOf, withFault, withinRun } from '../model/address.js';
import { type Fault, type FaultKind, fault } from '../model/faults.js';
import { computeRun, type Run } from '../model/run.js';
import { SCENES } from '../model/scenes.js';

/** How many times slower than real time a run can be played. */
export const SLOWDOWNS: readonly number[] = [200, 100, 50, 20, 10, 5, 1];
const SLOWDOWN_OF = { consensus: 50, phi: 10, ring: 20, recovery: 1 };
/** Browsers refuse a flood of changes to the address, such as a dragged slider would cause. */
const ADDRESS_DELAY_MS = 150;
/** A tab that was hidden goes on where it was. */
const FRAME_MS_MAX = 250;
/** A guided run rests this long at each part of its guide, unless the user has sped it up. */
const READING_MS = 2500;
const NO_RESTS: readonly number[] = [];

export interface Session {
  readonly address: Address;
  readonly run: Run;
  readonly playing: boolean;
  readonly slowdown: number;
  setSlowdown(slowdown: number): void;
  togglePlaying(): void;
  /** Pauses at that time. */
  seek(time: number): void;
  change(parts: Partial<Pick<Address, 'seed' | 'faults'>>): void;
  /** Adds a fault at the current time. The approval that the guide waits for continues the guide instead. */
  inject(kind: FaultKind, ...members: readonly number[]): void;
}

/** Until a promised run is computed, the one before it stays. */
function useRun(address: Address): Run | undefined {
  const computed = useMemo(() => computeRun(address), [address.seed, address.faults]);
  const [awaited, setAwaited] = useState<Run>();
  useLayoutEffect(() => {
    let isCurrent = true;
    if (computed instanceof Promise) void computed.then((run) => isCurrent && setAwaited(run));
    return () => {
      isCurrent = false;
    };
  }, [computed]);
  return computed instanceof Promise ? awaited : computed;
}

export function useSession(first: Address): Session | undefined {
  const [address, setAddress] = useState(first);
  const [wantsPlay, setWantsPlay] = useState(false);
  // After a jump in time, a playing run goes on from there.
  const [jumps, setJumps] = useState(0);
  const usualSlowdown = SLOWDOWN_OF[SCENES[first.scene].model];
  const [slowdown, setSlowdown] = useState(usualSlowdown);
  const run = useRun(address);
  const playing = wantsPlay && address.time < scriptOf(address).duration;
  const update = (parts: (before: Address) => Partial<Address>): void =>
    setAddress((before) => withinRun({ ...before, ...parts(before) }));

  const rests = isGuided(address) && slowdown >= usualSlowdown ? SCENES[address.scene].steps : NO_RESTS;
  useLayoutEffect(() => {
    if (!playing) return setWantsPlay(false);
    let { time } = address;
    let last: number | undefined;
    let restsUntil = 0;
    let request = requestAnimationFrame(function draw(now) {
      const passed = Math.min(FRAME_MS_MAX, now - (last ?? now));
      last = now;
      if (now >= restsUntil) {
        const rest = rests.find((at) => at > time && at <= time + passed / slowdown);
        if (rest !== undefined) restsUntil = now + READING_MS;
        time = rest ?? time + passed / slowdown;
        update(() => ({ time }));
      }
      request = requestAnimationFrame(draw);
    });
    return () => cancelAnimationFrame(request);
  }, [playing, slowdown, rests, jumps]);

  // While the run plays, only a change of its script is written.
  const hash = formatAddress(address);
  useLayoutEffect(() => {
    const timer = setTimeout(() => history.replaceState(null, '', hash), ADDRESS_DELAY_MS);
    return () => clearTimeout(timer);
  }, [run, playing || hash]);

  if (run === undefined) return undefined;
  return {
    address,
    run,
    playing,
    slowdown,
    setSlowdown,
    togglePlaying() {
      if (address.time >= run.duration) update(() => ({ time: 0 }));
      setWantsPlay(!playing);
    },
    seek(time) {
      setWantsPlay(false);
      update(() => ({ time }));
    },
    change: (parts) => update(() => parts),
    inject(kind, ...members) {
      const faultAt = ({ time }: Address): Fault => fault(Math.floor(time), kind, ...members);
      const time = partAfterApproval(address, faultAt(address));
      if (time === undefined) return update((before) => withFault(before, faultAt(before)));
      update(() => ({ time }));
      setJumps(jumps + 1);
    },
  };
}
