// A call that may wait for long, and whose client may give up meanwhile; also one with many answers.

import { concatBytes } from '@reknit/base';
import type { UnaryHandler } from '@reknit/grpc';
import { servicesOf } from '../../src/index.js';
import { ClientEnd } from './client-end.js';
import type { TestMember } from './test-cluster.js';

export class OpenCall extends ClientEnd<Uint8Array> {
  /** @param called a path, or the handler of a service of the test's own */
  constructor(
    member: TestMember,
    called: string | UnaryHandler,
    request: Uint8Array,
    metadata: Readonly<Record<string, string>> = {},
  ) {
    super({ metadata });
    const method =
      typeof called === 'string' ? servicesOf(member.member).get(called) : ({ kind: 'unary', handle: called } as const);
    if (method === undefined || method.kind === 'bidirectional') throw new Error(`no call ${String(called)}`);
    const reply = this.reply((answer) => answer);
    const ok = (first: Uint8Array, more: readonly Uint8Array[] = []): void => void reply.send(concatBytes([first, ...more]));
    method.handle(request, this.context, { ...reply, ok });
  }

  get settled(): boolean {
    return this.answers.length > 0 || this.failure !== undefined;
  }
}
