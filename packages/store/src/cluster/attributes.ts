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
}

/** Returns the key of a member's attributes in `_system`. */
export const memberKey = (id: bigint): string => `reknit/members/${id.toString(16)}`;

const encodeAttributes = ({ name, clientURLs }: MemberAttributes): Uint8Array => utf8Encode(JSON.stringify({ name, clientURLs }));

/** Returns undefined for a malformed record. */
export function decodeAttributes(bytes: Uint8Array): MemberAttributes | undefined {
  const { name, clientURLs } = parse(bytes);
  if (typeof name !== 'string' || !Array.isArray(clientURLs)) return undefined;
  return clientURLs.every((url) => typeof url === 'string') ? { name, clientURLs } : undefined;
}

function parse(bytes: Uint8Array): { readonly name?: unknown; readonly clientURLs?: unknown } {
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
