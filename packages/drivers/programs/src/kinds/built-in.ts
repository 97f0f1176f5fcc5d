import type { ComponentKind } from '@reknit/kinds';
import { postgresKind } from '@reknit/postgres';
import { redisKind } from '@reknit/redis';
import { processKind } from '../process/kind.js';

/** The kinds that `driver:` knows by name. A new kind is a package beside `redis`, and a line here. */
// biome-ignore lint/suspicious/noExplicitAny: each kind has its own settings, which only its own schemas produce
export const KINDS: Readonly<Record<string, ComponentKind<any>>> = {
  process: processKind,
  postgres: postgresKind,
  redis: redisKind,
};
