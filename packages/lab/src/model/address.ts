// The part of the address after `#` names a whole run and a moment in it: `scene=free&seed=7&faults=300.crash.1,350.write&t=420`.
// Everything in it is bounded, so that no address can keep the page busy.
import { type Fault, type FaultKind, formatFault, inOrder, parseFault, type Script } from './faults.js';
import { MEMBERS } from './lane-view.js';
import { SERVICES } from './recovery/recovery-view.js';
import { RING_MEMBERS } from './ring.js';
import { FIRST_SCENE, SCENE_NAMES, SCENE_SEED, SCENES, type Scene, type SceneName } from './scenes.js';

/** A run of this length with this many faults is computed in a fraction of a second. */
export const TIME_MS_MAX = 10_000;
/** A repair takes seconds, and a second one may wait for a minute. */
export const RECOVERY_TIME_MS_MAX = 180_000;
export const FAULTS_MAX = 100;
export const SEED_MAX = 999_999;
/** The longest valid address has half of this, even with escaped commas. */
export const ADDRESS_LENGTH_MAX = 5000;
/** A run goes on for this long after the user's last fault, so that its effects can be seen. */
const AFTERMATH_MS = 500;
const RECOVERY_AFTERMATH_MS = 20_000;
const QUOTE_LENGTH_MAX = 40;

export interface Address {
  readonly scene: SceneName;
  readonly seed: number;
  readonly faults: readonly Fault[];
  readonly time: number;
}

export interface AddressProblem {
  readonly problem: 'length' | 'field' | 'scene' | 'seed' | 'time' | 'fault' | 'faults';
  /** The beginning of the offending part. */
  readonly quote: string;
}

export const startOf = (scene: SceneName): Address => ({ scene, seed: SCENE_SEED, faults: SCENES[scene].faults, time: 0 });

const timeLimitOf = (model: Scene['model']): number => (model === 'recovery' ? RECOVERY_TIME_MS_MAX : TIME_MS_MAX);

const textOf = (faults: readonly Fault[]): string => faults.map(formatFault).join(',');

const hasOwnFaults = ({ scene, faults }: Address): boolean => textOf(faults) !== textOf(SCENES[scene].faults);

/** Whether the run is still the one that the scene's guide describes. */
export const isGuided = (address: Address): boolean => address.seed === SCENE_SEED && !hasOwnFaults(address);

/** These decide how a failure is repaired, and cause none. */
const DECISIONS: readonly FaultKind[] = ['active', 'passive', 'approve'];

/** Adds a fault of the user's. It cancels what the scene had yet to do, which would hide its effects. */
export function withFault(address: Address, added: Fault): Address {
  // A double click gives the same approval twice.
  if (added.kind === 'approve' && address.faults.map(formatFault).includes(formatFault(added))) return address;
  const scripted = DECISIONS.includes(added.kind) ? [] : SCENES[address.scene].faults.map(formatFault);
  const kept = address.faults.filter((each) => each.at <= added.at || !scripted.includes(formatFault(each)));
  return kept.length < FAULTS_MAX ? { ...address, faults: inOrder([...kept, added]) } : address;
}

/** If the guide is about to give this approval itself, this returns the time of the part that tells of it. */
export function partAfterApproval(address: Address, given: Fault): number | undefined {
  const next = address.faults.find(({ at }) => at > given.at);
  if (!isGuided(address) || next?.kind !== 'approve') return undefined;
  const isSame = formatFault(next) === formatFault({ ...given, at: next.at });
  return isSame ? SCENES[address.scene].steps.find((at) => at >= next.at) : undefined;
}

export function scriptOf(address: Address): Script {
  const { scene, seed, faults } = address;
  const { model, duration } = SCENES[scene];
  const aftermathMs = model === 'recovery' ? RECOVERY_AFTERMATH_MS : AFTERMATH_MS;
  const needed = hasOwnFaults(address) ? (faults.at(-1)?.at ?? 0) + aftermathMs : 0;
  return { seed, faults, duration: Math.min(timeLimitOf(model), Math.max(duration, needed)) };
}

export function formatAddress(address: Address): string {
  const { scene, seed, faults, time } = address;
  const parts = [`scene=${scene}`];
  if (seed !== SCENE_SEED) parts.push(`seed=${seed}`);
  if (hasOwnFaults(address)) parts.push(`faults=${textOf(faults)}`);
  if (time >= 1) parts.push(`t=${Math.floor(time)}`);
  return `#${parts.join('&')}`;
}

const refuse = (problem: AddressProblem['problem'], text: string): AddressProblem => ({
  problem,
  quote: text.length > QUOTE_LENGTH_MAX ? `${text.slice(0, QUOTE_LENGTH_MAX)}…` : text,
});

const isWhole = (text: string, most: number): boolean => /^\d{1,9}$/.test(text) && Number(text) <= most;

export function parseAddress(hash: string): Address | AddressProblem {
  if (hash.length > ADDRESS_LENGTH_MAX) return refuse('length', hash);
  const fields = new Map<string, string>();
  for (const part of hash.replace(/^#/, '').split('&').filter(Boolean)) {
    const [, name, value = ''] = /^(scene|seed|faults|t)=(.*)$/s.exec(part) ?? [];
    if (name === undefined || fields.has(name)) return refuse('field', part);
    fields.set(name, value);
  }
  if (fields.size === 0) return startOf(FIRST_SCENE);
  // Links to earlier versions may leave this scene out.
  const { scene: word = 'election', seed = `${SCENE_SEED}`, t = '0', faults: list } = Object.fromEntries(fields);
  const scene = SCENE_NAMES.find((name) => name === word);
  if (scene === undefined) return refuse('scene', word);
  if (!isWhole(seed, SEED_MAX)) return refuse('seed', seed);
  if (!isWhole(t, timeLimitOf(SCENES[scene].model))) return refuse('time', t);
  const faults = list === undefined ? SCENES[scene].faults : parseFaults(list, SCENES[scene].model);
  if ('problem' in faults) return faults;
  return withinRun({ scene, seed: Number(seed), faults, time: Number(t) });
}

export const withinRun = (address: Address): Address => ({
  ...address,
  time: Math.max(0, Math.min(address.time, scriptOf(address).duration)),
});

function parseFaults(list: string, model: Scene['model']): readonly Fault[] | AddressProblem {
  // Some programs escape the commas of a link.
  const texts = list.split(/,|%2C/i).filter(Boolean);
  if (texts.length > FAULTS_MAX) return refuse('faults', `${texts.length}`);
  const faults: Fault[] = [];
  for (const text of texts) {
    const fault = parseFault(text);
    if (fault === undefined || fault.at > timeLimitOf(model) || !fits(fault, model)) return refuse('fault', text);
    faults.push(fault);
  }
  return inOrder(faults);
}

const PHI_FAULTS = ['freeze 1', 'resume 1', 'drop 1,2'];
const KINDS: Readonly<Record<Exclude<Scene['model'], 'phi'>, readonly FaultKind[]>> = {
  consensus: ['crash', 'restart', 'freeze', 'resume', 'isolate', 'cut', 'mend', 'heal', 'drop', 'write'],
  ring: ['join', 'leave'],
  recovery: ['crash', 'freeze', 'resume', 'fail', 'kill', 'active', 'passive', 'approve'],
};

function fits({ kind, members }: Fault, model: Scene['model']): boolean {
  if (model === 'phi') return PHI_FAULTS.includes(`${kind} ${members}`);
  const { length } = { consensus: MEMBERS, ring: RING_MEMBERS, recovery: SERVICES }[model];
  return KINDS[model].includes(kind) && members.every((member) => member <= length);
}
