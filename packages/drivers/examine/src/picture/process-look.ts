// The part of a look that comes from a service's processes and its machine.
import type { Look } from '@reknit/diagnosis/causes';
import { isBelow, type Mount, machineBoot, readLink, readProcFile, readText, userOf } from '@reknit/linux';
import { descriptorLimitOf, waitsOf } from '../process-facts.js';
import type { SubjectView } from '../subject-view.js';
import { countsOf } from './counts.js';

const PROGRAMS_MAX = 6;

let boot: string | undefined;

export function processLook({ managed: { instance, component }, owned }: SubjectView, pids: readonly number[]): Omit<Look, 'at'> {
  const names = pids.map((pid) => readProcFile(pid, 'comm').trim());
  const firsts = pids.filter((_, at) => names.indexOf(names[at]!) === at).slice(0, PROGRAMS_MAX);
  // A program of a release has another path with each deploy.
  const isOwn = (path: string): boolean => instance.cwd !== '/' && isBelow(path, component.release ?? instance.cwd);
  const programs = firsts.map((pid) => readLink(`/proc/${pid}/exe`)).filter((path) => path !== '' && !isOwn(path));
  return {
    port: owned === undefined ? instance.port : undefined,
    processes: countsOf(names.filter((name) => name !== '')),
    programs: [...new Set(programs)],
    // Its workers may have dropped the privileges of the leader.
    uid:
      pids
        .values()
        .map(userOf)
        .find((uid) => uid > 0) ?? (userOf(pids[0]!) === 0 ? 0 : undefined),
    descriptorLimit: descriptorLimitOf(pids.at(-1)!) || undefined,
    waits: waitsOf(pids),
  };
}

/** A container has a resolver and mounts of its own, which go with it. @param mounts those that may hold its files */
export function machineLook({ owned }: SubjectView, mounts: readonly Mount[]): Omit<Look, 'at'> {
  boot ??= machineBoot();
  if (owned?.wiring.kind === 'container') return { boot };
  const resolvers = [...readText('/etc/resolv.conf').matchAll(/^nameserver[ \t]+([\w.:%]{1,60})/gm)].map(([, server]) => server!);
  return { boot, resolvers: resolvers.slice(0, 3), mounts: mounts.map(({ path }) => path) };
}
