// What is known of the files that an instance keeps on its host. They do not move, so an instance that has any does not move either.
import { type Message, say } from '@reknit/base/codes';
import type { OpenSet } from './report-fields.js';
import { componentOf } from './subject.js';

export interface KeptFiles {
  /**
   * `seen` means that it has had files open for writing, and `none` that it has served without any. `unknown` means that it has served
   * and could not be inspected. `declared` stands for `files: local`.
   */
  readonly kind: OpenSet<'none' | 'seen' | 'unknown' | 'declared'>;
  /** The first few files that were seen. */
  readonly paths: readonly string[];
}

export const NO_FILES: KeptFiles = { kind: 'none', paths: [] };
export const UNKNOWN_FILES: KeptFiles = { kind: 'unknown', paths: [] };

export const keepsHost = (files: KeptFiles | undefined): files is KeptFiles => files !== undefined && files.kind !== 'none';

/** Says what keeps the instance on its host, and what to declare if that is wrong. */
export function sayKeptFiles(subject: string, { kind, paths }: KeptFiles): Message {
  const component = componentOf(subject);
  if (kind === 'declared') return say('files.declared', { component });
  return kind === 'seen' ? say('files.seen', { paths: paths.join(', '), component }) : say('files.unknown', { component });
}
