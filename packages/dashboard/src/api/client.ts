// Requests to the agent, with the viewer's token.
import type { Refusal, RefusalCode, Routes } from '@reknit/operations/dashboard-api';
import { type Query, withQuery } from '../route.js';
import { recall, remember } from '../settings.js';
import { t } from '../text/translate.js';

const ANSWER_MS_MAX = 30_000;

export class Failure extends Error {
  readonly code: RefusalCode | 'no-answer';

  constructor({ code, message }: Refusal | { code: 'no-answer'; message: string }) {
    super(message);
    this.code = code;
  }

  /** The same request may succeed later. */
  get isTemporary(): boolean {
    return ['no-answer', 'unavailable', 'busy', 'failed'].includes(this.code);
  }
}

export const failureOf = (error: unknown): Failure =>
  error instanceof Failure ? error : new Failure({ code: 'no-answer', message: t('The agent does not answer.') });

let token = recall('token');
/** It is never stored, so a reload asks for the store's password again. */
let storeToken: string | undefined;

export const currentToken = (): string | undefined => token;

export function setToken(value: string | undefined): void {
  token = value;
  storeToken = undefined;
  remember('token', value);
}

export function setStoreToken(value: string | undefined): void {
  storeToken = value;
}

/** Takes the token from a log-in link, or from text that is only a token. */
export const tokenIn = (text: string): string | undefined => /(?:#token=|^)([\w.~+/=-]+)$/.exec(text.trim())?.[1];

/** Resolves once the agent has accepted the request. */
export async function send(route: string, request: object, signal: AbortSignal): Promise<Response> {
  const [method = '', path = ''] = route.split(' ');
  const isPost = method === 'POST';
  const response = await fetch(`.${isPost ? path : withQuery(path, request as Query)}`, {
    method,
    signal,
    cache: 'no-store',
    headers: {
      Authorization: `Bearer ${token}`,
      ...(storeToken !== undefined && { 'X-Reknit-Store': storeToken }),
      ...(isPost && { 'Content-Type': 'application/json' }),
    },
    body: isPost ? JSON.stringify(request) : null,
  });
  if (!response.ok) throw new Failure(await response.json());
  return response;
}

export async function call<Name extends keyof Routes>(
  route: Name,
  request: Routes[Name]['request'],
): Promise<Routes[Name]['response']> {
  return (await send(route, request, AbortSignal.timeout(ANSWER_MS_MAX))).json();
}
