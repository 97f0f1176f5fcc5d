// Sends a test page through each channel and calls each heartbeat once, with the code that sends real pages. Nothing is
// journalled or retried.

import { randomUUID } from 'node:crypto';
import { hostname } from 'node:os';
import { messageOf } from '@reknit/base';
import { say } from '@reknit/base/codes';
import { isHeartbeat, type PageKind, type PageSpec } from '@reknit/config';
import { callHeartbeat, channelOf, kindOf, nameOf } from '../pages.js';
import type { Page } from './formats/format.js';

export interface ChannelResult {
  readonly kind: PageKind;
  readonly name: string;
  readonly accepted: boolean;
  /** The cause and the cure, if it was not accepted. */
  readonly reason?: string;
  /** What went wrong although it was accepted. */
  readonly warning?: string;
}

export interface PagesTest {
  /** Whether a running agent uses exactly the channels that were tested. */
  readonly isApplied: boolean;
  readonly channels: readonly ChannelResult[];
}

/** The results are in the order of the declaration. @param by who has asked for the test */
export function testPages(specs: readonly PageSpec[], by: string): Promise<readonly ChannelResult[]> {
  const id = `test-${randomUUID()}`;
  const host = hostname();
  const { text, code } = say('page.test', { by, host });
  const page = { key: id, at: Date.now(), incident: id, subject: 'test', host, text, code, alertCode: code, test: true };
  return Promise.all(
    specs.map(async (spec) => {
      const channel = { kind: kindOf(spec), name: nameOf(spec) };
      try {
        const warning = await callOnce(spec, page);
        return { ...channel, accepted: true, ...(warning !== undefined && { warning }) };
      } catch (error) {
        return { ...channel, accepted: false, reason: messageOf(error) };
      }
    }),
  );
}

/** Returns its warning, if any. */
async function callOnce(spec: PageSpec, page: Page): Promise<string | undefined> {
  if (isHeartbeat(spec)) {
    const warnings: string[] = [];
    await callHeartbeat(spec, (text) => warnings.push(text));
    return warnings[0];
  }
  const channel = channelOf(spec);
  await channel.send(page);
  return channel.warning?.();
}
