// Runs the code of a kind. Arguments and results are JSON, so that a module's kind can run in a process of its own.

import { type Millis, messageOf } from '@reknit/base';
import type { FieldProblem } from '@reknit/config';
import type { DriverTarget, ProbeAnswer } from '@reknit/diagnosis';
import {
  type ComponentKind,
  KIND_ACTIONS,
  type KindAction,
  type KindCause,
  type KindContext,
  type ProcessFields,
} from '@reknit/kinds';
import { answerTimeout } from '@reknit/linux';

export interface Refusal {
  readonly ok: false;
  readonly problems: readonly FieldProblem[];
}

export interface DescribeRequest extends KindContext {
  /** All fields of the component, as reknit.yaml has them. */
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface Description {
  readonly ok: true;
  readonly ownFields: readonly string[];
  readonly settings: Readonly<Record<string, unknown>>;
  readonly defaults: ProcessFields;
  /** This is absent if the kind has no probe. */
  readonly probeTiming?: NonNullable<ComponentKind['probeTiming']>;
  readonly verifies: boolean;
  readonly actions: readonly KindAction[];
}

export interface CallRequest {
  readonly call: string;
  readonly target: DriverTarget;
  readonly timeoutMs: Millis;
}

/** The rest of the timeout is left for the answer to reach the agent. */
const ABORT_AT_SHARE = 0.8;
const DETAIL_CHARACTERS_MAX = 200;
const EVIDENCE_MAX = 5;
/** `fetch` and most clients throw these when the instance is down, so they are no failure of the kind. */
const CONNECTION_ERRORS = ['ECONNREFUSED', 'ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'];

/** @throws what the kind throws */
export function describeKind(kind: ComponentKind, { fields, ...context }: DescribeRequest): Description | Refusal {
  const settings: Record<string, unknown> = {};
  const problems: FieldProblem[] = [];
  for (const [name, schema] of Object.entries(kind.fields)) {
    const result = schema['~standard'].validate(fields[name]);
    if (result instanceof Promise) throw new Error(`the schema of its field ${name} is asynchronous`);
    if (result.issues === undefined) settings[name] = result.value;
    for (const { path = [], message } of result.issues ?? []) {
      const keys = path.map((each) => (typeof each === 'object' ? each.key : each));
      const verdict = fields[name] === undefined ? 'is missing' : 'is invalid';
      problems.push({
        path: [name, ...keys.map((key) => (typeof key === 'number' ? key : String(key)))],
        message: `${verdict}: ${message}`,
      });
    }
  }
  if (problems.length > 0) return { ok: false, problems };
  const defaults = kind.process(settings, context);
  if (defaults?.constructor !== Object) throw new Error('its process() must return an object such as { command }');
  return {
    ok: true,
    ownFields: Object.keys(kind.fields),
    settings,
    defaults,
    ...(kind.probe === undefined ? {} : { probeTiming: kind.probeTiming ?? {} }),
    verifies: kind.verify !== undefined,
    actions: KIND_ACTIONS.filter((action) => kind.actions?.[action] !== undefined),
  };
}

/** Never rejects, but does not resolve while the kind ignores its signal. */
export async function callKind(kind: ComponentKind, { call, target, timeoutMs }: CallRequest): Promise<ProbeAnswer> {
  const abort = new AbortController();
  const abortMs = Math.round(timeoutMs * ABORT_AT_SHARE);
  const timer = answerTimeout(abortMs, () => abort.abort());
  const silent: ProbeAnswer = { outcome: 'silent', detail: `no answer within ${abortMs} ms` };
  try {
    const run = call === 'probe' || call === 'verify' ? kind[call] : kind.actions?.[call as KindAction];
    if (run === undefined) return skipped(`it has no ${call}`);
    const result = await run({ ...target, port: target.port, signal: abort.signal });
    if (typeof result?.ok !== 'boolean') return skipped(`its ${call} did not return { ok }`);
    if (!result.ok && abort.signal.aborted) return silent;
    if (!result.ok && result.cause !== undefined) return withCause(oneLine(result.detail ?? 'failed'), result.cause);
    return { outcome: result.ok ? 'good' : 'bad', detail: oneLine(result.detail ?? (result.ok ? 'passed' : 'failed')) };
  } catch (error) {
    if (abort.signal.aborted) return silent;
    const code = Object(error).code ?? Object(error).cause?.code;
    if (CONNECTION_ERRORS.includes(code)) return { outcome: 'bad', detail: `the connection failed (${code})` };
    return skipped(`its ${call} threw: ${messageOf(error)}`);
  } finally {
    timer.cancel();
  }
}

/** A malformed cause must not hide the failure. */
function withCause(detail: string, given: KindCause): ProbeAnswer {
  const { name, summary, nextStep, confidence = 'likely', location = 'process', evidence = [] }: KindCause = Object(given);
  const isValid =
    Array.isArray(evidence) &&
    [name, summary, nextStep, ...evidence].every((text) => typeof text === 'string') &&
    /^[a-z][a-z\d-]{0,39}$/.test(name) &&
    ['confirmed', 'likely'].includes(confidence) &&
    ['process', 'deployment', 'host', 'dependency'].includes(location);
  if (!isValid) return { outcome: 'bad', detail: `${detail} (its cause is ignored, because it is not a valid KindCause)` };
  return {
    outcome: 'bad',
    detail,
    cause: { name, summary, nextStep, confidence, location, evidence: evidence.slice(0, EVIDENCE_MAX) },
  };
}

/** A failure of the kind's own code must not count against the instance. */
export const skipped = (why: string): ProbeAnswer => ({
  outcome: 'good',
  detail: `not checked, because the driver failed: ${oneLine(why)}`,
  skipped: 'failed',
});

export const oneLine = (text: string): string => String(text).split('\n', 1)[0]!.slice(0, DETAIL_CHARACTERS_MAX);
