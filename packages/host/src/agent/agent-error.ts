import { messageOf } from '@reknit/base';
import { type Said, said, textOf, type Wording } from '@reknit/base/codes';

export type AgentErrorCode =
  'bad-config' | 'already-running' | 'not-running' | 'not-authenticated' | 'refused' | 'takes-no-commands' | 'too-old' | 'lost';

/** An operational fault of the agent or of the connection to it. The message names the cause and the cure. */
export class AgentError extends Error {
  override readonly name: string = 'AgentError';
  readonly code: AgentErrorCode;
  /** The message with its own code, which tells one refusal from another. */
  readonly detail: Said;

  constructor(code: AgentErrorCode, message: Wording, options?: ErrorOptions) {
    super(textOf(message), options);
    this.detail = said(message);
    this.code = code;
  }
}

/** It does not ask for the class, because each bundle has its own copy of that. */
export const detailOf = (error: unknown): Said =>
  error instanceof Error && ['AgentError', 'RequestRefused'].includes(error.name)
    ? (error as AgentError).detail
    : { text: messageOf(error) };
