// WatchResponses as bytes. What all receivers of a batch have in common is encoded once and kept with the batch; an id other
// than 0 is put in where it belongs, between header and events. Fields stand in their order, as etcd's do.
import { concatBytes } from '@reknit/base';
import { createWatchResponse, type Event, encodeWatchResponse, type ResponseHeader, type WatchResponse } from '@reknit/etcd-api';
import type { BatchEncoding, WatchBatch } from '@reknit/mvcc';

export const encodeAnswer = (answer: Partial<WatchResponse>): Uint8Array => encodeWatchResponse(createWatchResponse(answer));

/** The encoded watch id, which distinguishes a watcher's answer from others of the same batch. */
export interface AnswerMark {
  readonly field: Uint8Array;
  /** The cache slot shared with other streams' watchers of the same id. Large ids are rare and have none. */
  readonly place: number | undefined;
}

/** Clients number their watchers from 0 in each stream: the same few ids come again and again. */
const PLACES = 256n;

export const markOf = (watchId: bigint): AnswerMark => ({
  field: encodeAnswer({ watchId }),
  place: watchId > 0n && watchId < PLACES ? Number(watchId) : undefined,
});

export function encodeBatch(batch: WatchBatch, header: () => ResponseHeader, { field, place }: AnswerMark): Uint8Array {
  batch.encoded ??= encodeShared(header(), batch.events);
  const { bytes, marked } = batch.encoded;
  if (field.length === 0) return bytes;
  if (place === undefined) return withMark(batch.encoded, field);
  marked[place] ??= withMark(batch.encoded, field);
  return marked[place];
}

/** An answer whose encoded events follow its other fields. They are not joined, because they may be hundreds of megabytes. */
export interface AnswerInParts {
  readonly start: Uint8Array;
  readonly events: readonly Uint8Array[];
}

/** Splits an answer as etcd does. Each fragment stays below `bytesMax` unless one event exceeds it, and all but the last are marked. */
export function encodeFragments(batch: WatchBatch, header: ResponseHeader, watchId: bigint, bytesMax: number): AnswerInParts[] {
  const around = encodeAnswer({ header, watchId, fragment: true }).length;
  const known = splits.get(batch) ?? new Map<number, Uint8Array[][]>();
  const groups = known.get(bytesMax - around) ?? split(batch, bytesMax - around);
  splits.set(batch, known.set(bytesMax - around, groups));
  return groups.map((events, at) => ({ start: encodeAnswer({ header, watchId, fragment: at < groups.length - 1 }), events }));
}

/** The watchers of a batch share its splits, by the room that their ids leave. */
const splits = new WeakMap<WatchBatch, Map<number, Uint8Array[][]>>();

function split(batch: WatchBatch, bytesMax: number): Uint8Array[][] {
  const groups: Uint8Array[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const part of batch.parts ?? [encodeEvents(batch.events)]) {
    let from = 0;
    for (let at = 0; at < part.length;) {
      const length = fieldBytesAt(part, at);
      if (bytes + length >= bytesMax) {
        if (at > from) groups.at(-1)!.push(part.subarray(from, at));
        groups.push([]);
        [from, bytes] = [at, 0];
      }
      bytes += length;
      at += length;
    }
    groups.at(-1)!.push(part.subarray(from));
  }
  return groups;
}

/** A repeated field may be encoded piece by piece. */
export const encodeEvents = (events: readonly Event[]): Uint8Array => encodeAnswer({ events });

/** The field has a tag of one byte, a length as a varint, and the content. */
function fieldBytesAt(bytes: Uint8Array, start: number): number {
  let [at, length, scale] = [start + 1, 0, 1];
  for (; bytes[at]! >= 0x80; at++, scale *= 0x80) length += (bytes[at]! - 0x80) * scale;
  return at + 1 - start + length + bytes[at]! * scale;
}

const encodeShared = (header: ResponseHeader, events: readonly Event[]): BatchEncoding => ({
  bytes: encodeAnswer({ header, events }),
  gap: encodeAnswer({ header }).length,
  marked: [],
});

const withMark = ({ bytes, gap }: BatchEncoding, field: Uint8Array): Uint8Array =>
  concatBytes([bytes.subarray(0, gap), field, bytes.subarray(gap)]);
