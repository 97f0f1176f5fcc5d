// Turns whatever a route has thrown into the refusal that the page gets.
import { EtcdError } from '@reknit/client';
import * as v from 'valibot';
import { hasCode, OperationError, reasonOf } from '../common/operation-error.js';

export interface Refusal {
  readonly code: RefusalCode;
  readonly message: string;
}

export type RefusalCode =
  /** 401: the token is missing or has expired. `reknit dashboard` prints a new link. */
  | 'login'
  /** 403: the token cannot act. */
  | 'read-only'
  /** 403: the `Host` or the `Origin` is not the dashboard's own. */
  | 'foreign'
  /** 403: the store has users, and the viewer has not logged in as one. */
  | 'store-login'
  /** 403: the store's user may not read these keys. */
  | 'store-permission'
  /** 400, 404 and 413. */
  | 'invalid'
  | 'not-found'
  | 'too-large'
  /** 409: the agent refuses the action. */
  | 'refused'
  /** 429: too many streams are open. */
  | 'busy'
  /** 503: the store does not answer. */
  | 'unavailable'
  /** 500. */
  | 'failed';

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
  // The agent's errors come from another bundle, which has classes of its own.
  if (hasCode(error, 'refused')) return { code: 'refused', message };
  if (error instanceof EtcdError) return { code: 'unavailable', message };
  if (!(error instanceof OperationError)) return { code: 'failed', message };
  return { code: ({ invalid: 'invalid', unreachable: 'unavailable', failed: 'refused' } as const)[error.code], message };
}

const ADD_CONFIRM = 'add  --confirm ';

/** The page has no flags, so a refusal that asks for `--confirm` names the command that takes it. @throws always */
export const advising =
  (command: string) =>
  (error: unknown): never => {
    const { code, message } = refusalOf(error);
    throw message.includes(ADD_CONFIRM) ? new Refused(code, message.replace(ADD_CONFIRM, `run  ${command} --confirm `)) : error;
  };

/** The message names the field but not its value, which may be a password. @throws Refused */
export function checked<Schema extends v.GenericSchema>(schema: Schema, input: unknown): v.InferOutput<Schema> {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return result.output;
  throw new Refused('invalid', `${v.getDotPath(result.issues[0]) ?? 'the request'} is missing or not valid`);
}
