// A job that others depend on, or that runs once for the fleet, is a migration: an earlier version of it never runs by accident. Any
// other job is a plain one, and always runs from the release in force.
import type { Component } from '../components.js';

/** A host of a fleet does not know what depends on its job elsewhere, so the file's reader has marked the plain ones. */
export function isPlainJob({ name, policy }: Component, all: readonly Component[]): boolean {
  if (policy.oneShot !== true || policy.oncePerFleet === true) return false;
  const isKnown = policy.digest === undefined || policy.hasNoDependants === true;
  return isKnown && all.every((each) => !each.policy.dependsOn.includes(name));
}

export const isMigration = (component: Component, all: readonly Component[]): boolean =>
  component.policy.oneShot === true && !isPlainJob(component, all);
