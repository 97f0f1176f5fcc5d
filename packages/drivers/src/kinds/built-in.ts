import { postgresKind } from '../postgres/kind.js';
import { processKind } from '../process/kind.js';
import { redisKind } from '../redis/kind.js';
import type { ComponentKind } from './kind.js';

/** The kinds that `driver:` knows by name. A new kind is a folder beside `process`, and a line here. */
// biome-ignore lint/suspicious/noExplicitAny: each kind has its own settings, which only its own schemas produce
export const KINDS: Readonly<Record<string, ComponentKind<any>>> = {
  process: processKind,
  postgres: postgresKind,
  redis: redisKind,
};
