// The driver for all declared components, as the engine and the rollouts see it. A call about an instance goes to the driver that runs
// it. What that driver does not implement is answered by the shared `Instances`.
import type { ProcessComponent } from '@reknit/kinds';
import { type CompleteDriver, type Policy, routeDriver } from '@reknit/model';
import type { InstanceDrift } from '@reknit/rollout';
import type { ProcessIdentity, ProcessState } from '@reknit/runtime';
import type { InstanceDriver, Instances } from './instances.js';
import type { ProcessDriver } from './process-driver.js';

/** A driver for components whose processes somebody else starts. A deploy only begins or ceases to watch them. */
export interface ExternalDriver extends InstanceDriver {
  takes(component: ProcessComponent): boolean;
  holds(subject: string): boolean;
  /** Returns undefined for a process that is none of its own. */
  stateOf(process: ProcessIdentity): ProcessState | undefined;
  /** The shared instances have changed. */
  followDeclared(): void;
  end(): void;
}

export interface ComponentDriver
  extends CompleteDriver,
    Pick<Instances, 'examiner' | 'componentOf' | 'declarationOf' | 'runForRollout'>,
    Pick<ProcessDriver, 'leaderOf' | 'isKilled' | 'noteReloaded'> {
  /**
   * Takes a new declaration, and starts and stops nothing. A running instance keeps its old one until its next start, unless only the
   * agent reads what has changed. Instances that are declared no more stay among the subjects until `forget`.
   * @throws and then nothing has changed
   */
  declare(components: readonly ProcessComponent[]): void;
  /** Drops those of these subjects that are declared no more. Stop them first. */
  forget(subjects: readonly string[]): void;
  /** Returns how each instance differs from these components, whether they were declared or not. It changes nothing. */
  drift(components: readonly ProcessComponent[]): readonly InstanceDrift[];
  noteVerified(components: readonly string[]): void;
  isAnsweringBadly(subject: string): boolean;
  policy(subject: string): Policy;
  /** @param component by default, the declaration that its next start will run */
  whyNotStartable(subject: string, component?: ProcessComponent): string | undefined;
  /** Releases everything and leaves the processes running. */
  end(): void;
}

const UNTOUCHED = { outdatedFields: [], outdatedFiles: [], outdatedEnvFiles: [], port: undefined, nextPort: undefined };

/** @param external it must share the instances of `programs` */
export function componentDriverOf(programs: ProcessDriver, external?: ExternalDriver): ComponentDriver {
  const { instances } = programs;
  const isExternal = (subject: string): boolean => external?.holds(subject) === true;
  return {
    ...routeDriver((subject) => (isExternal(subject) ? external! : programs), instances),
    get subjects() {
      return instances.subjects;
    },
    state: (process) => external?.stateOf(process) ?? programs.state(process),
    effort: (process) => programs.effort(process),
    look: (process) => programs.look(process),
    declare(components) {
      const changes = instances.declare(components);
      external?.followDeclared();
      programs.followDeclared(changes);
    },
    forget(subjects) {
      instances.forget(subjects);
      external?.followDeclared();
    },
    drift(components) {
      const taken = new Set(components.flatMap((each) => (external?.takes(each) ? each.name : [])));
      const drifts = instances.registry.drift(components);
      return drifts.map((each) => (isExternal(each.subject) || taken.has(each.component) ? { ...each, ...UNTOUCHED } : each));
    },
    whyNotStartable(subject, component) {
      const isTaken = component === undefined ? isExternal(subject) : external?.takes(component);
      return isTaken ? undefined : programs.whyNotStartable(subject, component);
    },
    examiner: instances.examiner,
    policy: (subject) => instances.policy(subject),
    componentOf: (subject, start) => instances.componentOf(subject, start),
    declarationOf: (subject, process) => instances.declarationOf(subject, process),
    runForRollout: (subject, part, rollout) => instances.runForRollout(subject, part, rollout),
    noteVerified: (components) => instances.registry.noteVerified(components),
    isAnsweringBadly: (subject) => instances.get(subject).isAnsweringBadly === true,
    leaderOf: (subject) => programs.leaderOf(subject),
    isKilled: (subject, process) => programs.isKilled(subject, process),
    noteReloaded: (subject, news) => programs.noteReloaded(subject, news),
    end() {
      external?.end();
      programs.end();
      instances.end();
    },
  };
}
