export type AgentErrorCode =
  | 'bad-config'
  | 'already-running'
  | 'not-running'
  | 'not-authenticated'
  | 'refused'
  | 'outdated'
  | 'lost';

/** An operational fault of the agent or of the connection to it. The message names the cause and the cure. */
export class AgentError extends Error {
  override readonly name: string = 'AgentError';
  readonly code: AgentErrorCode;

  constructor(code: AgentErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
