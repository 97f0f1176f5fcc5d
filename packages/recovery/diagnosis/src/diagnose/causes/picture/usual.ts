// Compares one part of the present look with the healthy ones. Sampling is uneven, so only a difference beyond their spread counts.
import { hostOf } from '../log/mentions.js';
import type { Look, PictureFacts } from './look.js';

/** What a service is like is taken from this many of the last looks, so that a deploy soon becomes usual. */
const RECENT_LOOKS = 3;
/** An amount differs once it is this many times the usual one. */
const FACTOR = 4;

type Part<Value> = (look: Look) => Value | undefined;

export const valuesOf = <Value>({ healthy }: PictureFacts, part: Part<Value>): readonly Value[] =>
  healthy.map(part).filter((value) => value !== undefined);

export const recentValuesOf = <Value>(picture: PictureFacts, part: Part<Value>): readonly Value[] =>
  valuesOf(picture, part).slice(-RECENT_LOOKS);

export interface SetChange {
  /** These were in the last healthy look and in most of the recent ones. */
  readonly gone: readonly string[];
  /** These were in none of the recent ones. */
  readonly added: readonly string[];
}

export function setChangeOf(picture: PictureFacts, part: Part<readonly string[]>): SetChange {
  const [now, recent] = [part(picture.now), recentValuesOf(picture, part)];
  const last = recent.at(-1);
  if (now === undefined || last === undefined) return { gone: [], added: [] };
  const wasMostlyThere = (item: string): boolean => 2 * recent.filter((each) => each.includes(item)).length >= recent.length;
  return {
    gone: last.filter((item) => !now.includes(item) && wasMostlyThere(item)),
    added: now.filter((item) => !recent.some((each) => each.includes(item))),
  };
}

export interface ValueChange<Value> {
  readonly now: Value;
  readonly usual: Value;
}

export function valueChangeOf<Value>(picture: PictureFacts, part: Part<Value>): ValueChange<Value> | undefined {
  const [now, recent] = [part(picture.now), recentValuesOf(picture, part)];
  const usual = recent.at(-1);
  return now === undefined || usual === undefined || recent.includes(now) ? undefined : { now, usual };
}

/** An amount may have grown for hours before it did harm, so all healthy looks count. */
export function usualAmountOf(picture: PictureFacts, part: Part<number>): number | undefined {
  const sorted = valuesOf(picture, part).toSorted((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)];
}

export const hasGrown = ({ now, usual }: ValueChange<number>, byMin: number): boolean =>
  now >= FACTOR * usual && now - usual >= byMin;

/** @param byMin a smaller growth is no difference */
export function growthOf(picture: PictureFacts, part: Part<number>, byMin: number): ValueChange<number> | undefined {
  const [now, usual] = [part(picture.now), usualAmountOf(picture, part)];
  return now !== undefined && usual !== undefined && hasGrown({ now, usual }, byMin) ? { now, usual } : undefined;
}

export const clientsIn: Part<number> = ({ callers }) => callers && Object.values(callers).reduce((sum, count) => sum + count, 0);

/** Returns the name in its settings that leads to this address. */
export const nameAt = (address: string, { names = {} }: Look): string | undefined =>
  Object.keys(names).find((name) => names[name]!.includes(hostOf(address)));
