// Each member publishes its name and client URLs in `_system`, for the member list. Any client may write there, so a record may
// hold anything.

import { type Millis, utf8Decode, utf8Encode } from '@reknit/base';
import { createPutRequest, encodePutRequest } from '@reknit/etcd-api';
import type { Clock } from '@reknit/runtime';
import { Operation } from '../group/envelope.js';
import type { Group } from '../group/group.js';

export interface MemberAttributes {
  readonly name: string;
  readonly clientURLs: readonly string[];
  /** The URLs of the listeners that serve one keyspace each. */
  readonly keyspaceURLs?: Readonly<Record<string, readonly string[]>> | undefined;
}

/** Returns the key of a member's attributes in `_system`. */
export const memberKey = (id: bigint): string => `reknit/members/${id.toString(16)}`;

function encodeAttributes({ name, clientURLs, keyspaceURLs = {} }: MemberAttributes): Uint8Array {
  return utf8Encode(JSON.stringify({ name, clientURLs, ...(Object.keys(keyspaceURLs).length > 0 ? { keyspaceURLs } : {}) }));
}

/** Returns undefined for a malformed record. @param keyspace if it is given, the client URLs are those of its own listeners */
export function decodeAttributes(bytes: Uint8Array, keyspace?: string): MemberAttributes | undefined {
  const { name, clientURLs, keyspaceURLs } = parse(bytes);
  if (typeof name !== 'string' || !isTextList(clientURLs)) return undefined;
  if (keyspace === undefined) return { name, clientURLs };
  const urls: unknown = Object(keyspaceURLs)[keyspace];
  return { name, clientURLs: isTextList(urls) ? urls : [] };
}

const isTextList = (value: unknown): value is readonly string[] =>
  Array.isArray(value) && value.every((item) => typeof item === 'string');

function parse(bytes: Uint8Array): Partial<Record<keyof MemberAttributes, unknown>> {
  try {
    return Object(JSON.parse(utf8Decode(bytes)));
  } catch {
    return {};
  }
}

const RETRY_AFTER: Millis = 10;

export interface PublishContext {
  readonly system: Group;
  readonly clock: Clock;
  closed(): boolean;
}

/** Tells the cluster where clients find this member. It retries until the write is applied; writing twice does no harm. */
export function publish(context: PublishContext, id: bigint, attributes: MemberAttributes, done: () => void): void {
  const request = encodePutRequest(createPutRequest({ key: utf8Encode(memberKey(id)), value: encodeAttributes(attributes) }));
  context.system.write(Operation.put, request, {
    applied: done,
    failed: () => {
      if (!context.closed()) context.clock.after(RETRY_AFTER, () => context.closed() || publish(context, id, attributes, done));
    },
  });
}
