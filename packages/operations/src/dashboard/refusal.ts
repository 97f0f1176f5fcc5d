// Turns whatever a route has thrown into the refusal that the page gets.
import { EtcdError } from '@reknit/client';
import * as v from 'valibot';
import { OperationError, reasonOf } from '../common/operation-error.js';
import type { Refusal, RefusalCode } from './api.js';

export const STATUS_OF: Readonly<Record<RefusalCode, number>> = {
  login: 401,
  'read-only': 403,
  foreign: 403,
  'store-login': 403,
  'store-permission': 403,
  invalid: 400,
  'not-found': 404,
  'too-large': 413,
  refused: 409,
  busy: 429,
  unavailable: 503,
  failed: 500,
};

export class Refused extends Error {
  readonly code: RefusalCode;

  constructor(code: RefusalCode, message: string) {
    super(message);
    this.code = code;
  }
}

export function refusalOf(error: unknown): Refusal {
  const message = reasonOf(error);
  if (error instanceof Refused) return { code: error.code, message };
  if (error instanceof EtcdError) return { code: 'unavailable', message };
  if (!(error instanceof OperationError)) return { code: 'failed', message };
  return { code: ({ invalid: 'invalid', unreachable: 'unavailable', failed: 'refused' } as const)[error.code], message };
}

/** The message names the field but not its value, which may be a password. @throws Refused */
export function checked<Schema extends v.GenericSchema>(schema: Schema, input: unknown): v.InferOutput<Schema> {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return result.output;
  throw new Refused('invalid', `${v.getDotPath(result.issues[0]) ?? 'the request'} is missing or not valid`);
}
