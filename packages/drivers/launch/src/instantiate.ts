// Turns a component's declaration into that of one instance by filling in every variable.
//
// An unknown variable is left as it stands, because the reader of reknit.yaml has already refused it.
import { fillIn, type OutputLog, subjectsOf } from '@reknit/config';
import type { DetectSpec, DriverTarget, ProbeSpec, VerifySpec } from '@reknit/diagnosis';
import { ADDRESS_VARIABLE, asRunnable, type ProcessComponent, type ProcessOptions } from '@reknit/kinds';
import { withProxyProgram } from '@reknit/proxy';
import { type Heir, programDigestOf } from './inherited-variables.js';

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
  /** It decides what a program with a `user` inherits. */
  readonly programDigest?: string;
  /** What the repair actions of its kind are told. */
  readonly target?: DriverTarget;
}

export interface InstanceSlot {
  /** The instance's number, counted from 1. */
  readonly instance: number;
  readonly port: number | undefined;
}

export function instantiate(declared: ProcessComponent, { instance, port }: InstanceSlot): ProcessInstance {
  const component = asRunnable(declared);
  const subject = subjectsOf(component)[instance - 1]!;
  const values = {
    instance: `${instance + (component.firstInstance ?? 1) - 1}`,
    subject,
    component: component.name,
    ...(port === undefined ? {} : { port: `${port}` }),
  };
  const fill = <Value>(value: Value): Value => fillIn(value, values);
  const [command = '', ...args] = withProxyProgram(fill(component.command));
  const programDigest = programDigestOf(component);
  const options = { ...fill(optionsOf(component)), ...(programDigest && { programDigest }) };
  const verify = fill(component.verify);
  const cwd = fill(component.cwd);
  const address = component.replication?.peers.find((peer) => peer.subject === subject)?.address;
  const env = {
    ...(port === undefined ? {} : { PORT: `${port}` }),
    ...(address === undefined ? {} : { [ADDRESS_VARIABLE]: address }),
    ...fill(component.env),
  };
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

function optionsOf({ user, group, envFiles, expandEnv, limits, hooks, reload, runs }: ProcessOptions): ProcessOptions {
  const all: Record<keyof ProcessOptions, unknown> = { user, group, envFiles, expandEnv, limits, hooks, reload, runs };
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== undefined));
}

/** A probe's command gets the program's variables, and runs as its user, who may be able to change it. */
function forInstance<Spec extends { readonly probe: ProbeSpec }>(
  spec: Spec,
  { user, group, envFiles, expandEnv, programDigest }: ProcessOptions & Heir,
  target: DriverTarget,
): Spec {
  if (spec.probe.kind === 'driver') return { ...spec, probe: { ...spec.probe, target } };
  if (spec.probe.kind !== 'command') return spec;
  const program = { env: target.env, ...(envFiles && { envFiles }), ...(expandEnv && { expandEnv }) };
  return {
    ...spec,
    probe: { ...spec.probe, program, ...((user ?? group) !== undefined && { runAs: { user, group, programDigest } }) },
  };
}
