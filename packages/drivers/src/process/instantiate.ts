// Turns a component's declaration into that of one instance by filling in every variable.
//
// An unknown variable is left as it stands, because the reader of reknit.yaml has already refused it.
import { ownValue } from '@reknit/base';
import type { DetectSpec, DriverTarget, ProbeSpec, VerifySpec } from '@reknit/recovery';
import { type OutputLog, type ProcessComponent, type ProcessOptions, subjectsOf } from './component.js';

/** Everything that is needed to run, watch and verify one instance. */
export interface ProcessInstance extends ProcessOptions {
  readonly subject: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string>>;
  readonly port: number | undefined;
  readonly log: OutputLog;
  readonly detect: readonly DetectSpec[];
  readonly verify: VerifySpec;
  /** What the repair actions of its kind are told. */
  readonly target?: DriverTarget;
}

export interface InstanceSlot {
  /** The instance's number, counted from 1. */
  readonly instance: number;
  readonly port: number | undefined;
}

/** `$${` stands for `${` itself. */
const VARIABLE = /\$\$\{|\$\{([^}]*)\}/g;

export function instantiate(component: ProcessComponent, { instance, port }: InstanceSlot): ProcessInstance {
  const subject = subjectsOf(component)[instance - 1]!;
  const values = {
    instance: `${instance}`,
    subject,
    component: component.name,
    ...(port === undefined ? {} : { port: `${port}` }),
  };
  const fill = <Value>(value: Value): Value => fillIn(value, values);
  const [command = '', ...args] = fill(component.command);
  const options = fill(optionsOf(component));
  const verify = fill(component.verify);
  const cwd = fill(component.cwd);
  const env = { ...(port === undefined ? {} : { PORT: `${port}` }), ...fill(component.env) };
  const target = { driver: component.driver, subject, settings: fill(component.kind?.settings ?? {}), port, cwd, env };
  return {
    ...options,
    subject,
    command,
    args,
    cwd,
    env,
    ...(component.kind === undefined ? {} : { target }),
    port,
    log: fill(component.log),
    detect: fill(component.detect).map((spec) => (spec.kind === 'probe' ? forInstance(spec, options, target) : spec)),
    verify: { ...verify, probes: verify.probes.map((spec) => forInstance(spec, options, target)) },
  };
}

function optionsOf({ user, group, envFiles, limits, hooks, reload, runs }: ProcessOptions): ProcessOptions {
  const all: Record<keyof ProcessOptions, unknown> = { user, group, envFiles, limits, hooks, reload, runs };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

/** A probe's command runs as the program does: the program's user may be able to change it. */
function forInstance<Spec extends { readonly probe: ProbeSpec }>(
  spec: Spec,
  { user, group }: ProcessOptions,
  target: DriverTarget,
): Spec {
  if (spec.probe.kind === 'driver') return { ...spec, probe: { ...spec.probe, target } };
  if (spec.probe.kind !== 'command' || (user === undefined && group === undefined)) return spec;
  return { ...spec, probe: { ...spec.probe, runAs: { user, group } } };
}

/** Fills in the variables of every string in the value, however deeply nested. */
export function fillIn<Value>(value: Value, values: Readonly<Record<string, string>>): Value {
  // The shape stays: texts become texts, lists lists of the same length, records keep their keys.
  return filled(value, values) as Value;
}

function filled(value: unknown, values: Readonly<Record<string, string>>): unknown {
  if (typeof value === 'string')
    return replaceVariables(value, (whole, name) => (name === undefined ? '${' : (ownValue(values, name) ?? whole)));
  if (Array.isArray(value)) return value.map((each) => filled(each, values));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, filled(each, values)]));
}

/** The names that a text asks for. */
export const variablesIn = (text: string): readonly string[] =>
  [...closedPart(text).matchAll(VARIABLE)].flatMap(([, name]) => (name === undefined ? [] : [name]));

/** No variable can end after the last brace. Cutting there keeps each later `${` from being scanned to the end of the text. */
const closedPart = (text: string): string => text.slice(0, text.lastIndexOf('}') + 1);

function replaceVariables(text: string, replace: (whole: string, name?: string) => string): string {
  const closed = closedPart(text);
  return closed.replace(VARIABLE, replace) + text.slice(closed.length).replaceAll('$${', '${');
}
