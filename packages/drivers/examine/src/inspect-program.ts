// Says which programs are judged by their open files, and judges one from outside its agent.

import { isStartedByAgent, type ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import { entryOf, listPids } from '@reknit/linux';
import type { KeptFiles } from '@reknit/model';
import { containerClientIn } from '@reknit/owners';
import { isFront } from '@reknit/proxy';
import type { ProcessIdentity } from '@reknit/runtime';
import { declaredPaths } from './declared.js';
import { readOpenFiles } from './open-files.js';

/** A database has copies of its own, an owner keeps its service on this host, and what a job writes is its result. */
export function isJudgedByFiles(component: ProcessComponent): boolean {
  const { replication, policy } = component;
  return isStartedByAgent(component) && (replication ?? policy.oneShot ?? policy.files) === undefined && !isFront(component);
}

/** Only the agent knows which container a command has started, so the files of that are unknown here. */
export async function inspectProgram(
  component: ProcessComponent,
  subject: string,
  leader: ProcessIdentity | undefined,
): Promise<KeptFiles> {
  const place = { instance: Number(subject.split('-').at(-1)), port: component.ports[0] };
  const instance = instantiate(component, place);
  const all = listPids().flatMap((pid) => entryOf(pid) ?? []);
  // Iterating over a set also visits what is added meanwhile, which finds all descendants.
  const pids = new Set(leader === undefined ? [] : [leader.pid]);
  for (const pid of pids) for (const each of all) if (each.parent === pid || each.group === pid) pids.add(each.pid);
  const declared = [instance.cwd, ...declaredPaths({ instance, component })];
  const { paths, isComplete } = await readOpenFiles({ pids: [...pids], declared });
  if (paths.length > 0) return { kind: 'seen', paths };
  const isKnown = isComplete && containerClientIn([instance.command, ...instance.args]) === undefined;
  return { kind: isKnown ? 'none' : 'unknown', paths };
}
