// What a stop of everything does with containers once the agent is gone. A killed agent leaves this work undone.
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '@reknit/base';
import { subjectsOf } from '@reknit/config';
import type { ProcessComponent } from '@reknit/kinds';
import { DockerApi, LentPolicies, LOAN_FILE, readLoans } from '@reknit/owners';
import type { Runtime } from '@reknit/runtime';
import { describeKept, listKept } from './kept.js';
import { labelPrefixOf } from './records.js';
import { ifUnanswered, inspect } from './requests.js';
import { StartedContainers } from './started-containers.js';
import { dockerRunOf } from './warnings.js';

interface ContainersAfterStop {
  readonly notes: readonly string[];
  /** What Docker has not done. */
  readonly failures: readonly string[];
}

/**
 * Call this before the stop, and its result afterwards. That ends the containers that have outlived their clients, gives lent restart
 * policies back, and names the containers that are kept or may stay down.
 */
export function aroundStopOfAll(
  runtime: Pick<Runtime, 'clock' | 'disk' | 'log'>,
  directory: string,
  components: readonly ProcessComponent[],
): () => Promise<ContainersAfterStop> {
  const loanFile = { disk: runtime.disk, path: join(directory, LOAN_FILE) };
  const lent = [...readLoans(loanFile).keys()];
  const lentAt = attempt(() => statSync(loanFile.path).mtimeMs) ?? 0;
  return async () => {
    const api = new DockerApi(process.env);
    const survivors = await endAbandoned(new StartedContainers(runtime, directory));
    const unreturned = await new LentPolicies(api, loanFile).close();
    const notes = [
      ...lent.map((id) => notesOnRepair(api, id, lentAt)),
      ...components.map((component) => notesOnKept(component, directory)),
    ];
    return {
      notes: (await Promise.all(notes.map((each) => each.catch(ifUnanswered([]))))).flat(),
      failures: [...survivors, ...unreturned],
    };
  };
}

async function endAbandoned(containers: StartedContainers): Promise<readonly string[]> {
  const { abandoned } = containers;
  await Promise.all(abandoned.map((subject) => containers.end(subject)));
  containers.close();
  return abandoned.flatMap((subject) => {
    const id = containers.survivorOf(subject)?.slice(0, 12);
    return id === undefined ? [] : `the container ${id} of ${subject} may still run`;
  });
}

/** A repair has sent its stop signal, and without the lent policy nothing follows the exit. */
async function notesOnRepair(api: DockerApi, id: string, lentAt: number): Promise<readonly string[]> {
  const container = await inspect(api, id);
  if (container === undefined || Date.parse(container.State.StartedAt) > lentAt) return [];
  const name = container.Name.slice(1);
  return [
    `the repair of the container ${name} was not finished, so it may exit and stay down; finish it with  docker restart ${name}`,
  ];
}

async function notesOnKept(component: ProcessComponent, directory: string): Promise<readonly string[]> {
  const host = dockerRunOf(component)?.host;
  if (host === undefined) return [];
  const api = new DockerApi({ ...process.env, DOCKER_HOST: host });
  const noteOn = async (subject: string): Promise<readonly string[]> => {
    const [newest, ...older] = await listKept(api, labelPrefixOf(subject, directory));
    if (newest === undefined) return [];
    const more = `${subject}: it has older ones too; list them with  docker ps -a --filter label=reknit.start`;
    return [describeKept(subject, newest.name), ...(older.length > 0 ? [more] : [])];
  };
  return (await Promise.all(subjectsOf(component).map(noteOn))).flat();
}
