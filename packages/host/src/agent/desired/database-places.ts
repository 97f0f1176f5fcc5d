// Refuses the edits that would part a running database from its data. Its records and the labels on its data go by its name.
import { realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { attempt } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import type { SubjectStatus } from '@reknit/health';
import type { ProcessComponent } from '@reknit/kinds';
import { instantiate } from '@reknit/launch';
import type { Declaration } from './rollout.js';

interface Place {
  readonly component: ProcessComponent;
  readonly subject: string;
  readonly directory: string;
}

/** Returns the cause and the cure. */
export function whyPartedFromData(
  { present, next }: Record<'present' | 'next', Declaration>,
  subjects: readonly SubjectStatus[],
): string | undefined {
  const [before, after] = [placesIn(present), placesIn(next)];
  const added = after.filter(({ component }) => before.every((old) => old.component.name !== component.name));
  for (const old of before) {
    const { process, writes } = subjects.find(({ subject }) => subject === old.subject) ?? {};
    const stays = next.components.some(({ name }) => name === old.component.name);
    const cause =
      (!stays && writes !== undefined && whyRenamed(old, added)) ||
      (stays && process !== undefined && whyTaken(old, after)) ||
      (writes?.isVerified === true && whyLeftBehind(old, after));
    if (cause) return cause;
  }
  return undefined;
}

/** With its name in `data` it would get an empty directory, where its clients expect the old data. */
function whyRenamed({ component, directory }: Place, added: readonly Place[]): string | undefined {
  const takesPort = (next: ProcessComponent): boolean =>
    next.driver === component.driver && portsOf(next).some((port) => portsOf(component).includes(port));
  const heir = added.find((each) => each.directory === directory || takesPort(each.component))?.component.name;
  return (
    heir &&
    `${heir} would take the place of ${component.name}, and a database cannot be renamed while it serves; keep its name, or run  reknit stop ${component.name}  and declare ${heir} with the same directories, and its last primary in  replication.adopt`
  );
}

function whyTaken({ subject, directory }: Place, after: readonly Place[]): string | undefined {
  const taker = after.find((each) => each.directory === directory && each.subject !== subject);
  return taker && `${taker.subject} would get ${directory}, in which ${subject} runs; give each instance its own  data:`;
}

/** A replica fills a new directory from the primary. A copy that was made of the only instance lacks its later writes. */
function whyLeftBehind({ component, subject, directory }: Place, after: readonly Place[]): string | undefined {
  const moved = after.find((each) => each.subject === subject && each.directory !== directory);
  if (moved?.component.replication?.peers.length !== 1) return undefined;
  return `${subject} would leave the only copy of its data in ${directory}; run  reknit stop ${component.name} , move the data to ${moved.directory}, apply the file, and run  reknit start ${component.name}`;
}

const portsOf = ({ ports, replication }: ProcessComponent): readonly number[] =>
  [ports, replication?.proxyPort ?? [], replication?.sentinelPort ?? []].flat();

function placesIn({ components }: Declaration): readonly Place[] {
  return components
    .filter(({ replication }) => replication !== undefined)
    .flatMap((component) =>
      subjectsOf(component).flatMap((subject, at) => {
        const { cwd, target } = instantiate(component, { instance: at + 1, port: component.ports[at] });
        const data = target?.settings.data;
        if (typeof data !== 'string') return [];
        const path = resolve(cwd, data);
        return { component, subject, directory: attempt(() => realpathSync(path)) ?? path };
      }),
    );
}
