// One look at how running services treat their clients: their queues, and the ends of their access logs.
import { type DatedRequest, isSuccess, lookAtRequests, type RequestsLook } from '@reknit/diagnosis/causes';
import { ACCESS_LOGS_MAX, lookAtQueues, pastRequests, requestsIn, withoutColours } from '@reknit/examine';
import { mountOf, readMounts } from '@reknit/linux';
import type { ClientEvidence } from '@reknit/model';
import { logFilesOf, type Owner, pidsOf, type ServiceState } from '@reknit/owners';
import { belowRoot } from './output-copy.js';

/** The longer end is asked for only if the shorter one has failed requests. Their stack traces may fill most of it. */
const OUTPUT_LINES = { first: 100, afterFailures: 5000 };

/** Reading a journal starts a process. */
const READERS_MAX = 6;

export interface ClientsLook {
  /** Its times are those of the wall clock. */
  readonly evidence?: ClientEvidence | undefined;
  /** These two tell what was seen, although it proves nothing. */
  readonly waiting?: string | undefined;
  readonly failedRequests?: string | undefined;
}

/** Returns a look for each service that runs, by its name. */
export async function lookAtClients(
  services: readonly { readonly name: string; readonly owner: Owner; readonly state: ServiceState }[],
): Promise<ReadonlyMap<string, ClientsLook>> {
  const running = services.filter(({ state }) => state.phase === 'running' && state.pid);
  const logs = new Map<string, RequestsLook>();
  const unread = running.values();
  const readLogs = async (): Promise<void> => {
    for (const { name, owner, state } of unread) logs.set(name, await lookAtLogs(owner, state));
  };
  const [queues] = await Promise.all([
    lookAtQueues(running.map(({ name, state }) => ({ name, pid: state.pid!, pids: () => pidsOf(state) }))),
    ...Array.from({ length: READERS_MAX }, readLogs),
  ]);
  return new Map(
    [...logs].map(([name, { evidence, fact }]) => {
      const { failure, waiting } = queues.get(name) ?? {};
      // Its last success may be older than the requests that wait now.
      const ofLogs = waiting !== undefined && evidence?.treatment === 'serves' ? undefined : evidence;
      return [name, { evidence: failure ?? ofLogs, waiting: waiting?.text, failedRequests: fact?.text }];
    }),
  );
}

/** It reads the files that the service holds open, and what its owner has of its output. */
async function lookAtLogs(owner: Owner, state: ServiceState): Promise<RequestsLook> {
  const mounts = readMounts();
  const files = logFilesOf(pidsOf(state)).slice(0, ACCESS_LOGS_MAX).map(belowRoot);
  const found = await Promise.all([
    ofOutput(owner, state.name),
    ...files.map((path) => pastRequests(path, mountOf(path, mounts))),
  ]);
  // What an earlier process has answered is its past, and says nothing of this one.
  return lookAtRequests(
    found.flat().map((request) => (request.at < (state.since ?? 0) ? { ...request, at: 0 } : request)),
    Date.now(),
  );
}

async function ofOutput(owner: Owner, name: string): Promise<readonly DatedRequest[]> {
  const read = async (linesMax: number): Promise<readonly DatedRequest[]> => {
    const lines = await owner.output(name, { linesMax }).catch(() => []);
    const own = lines.flatMap(({ at, text, isFromOwner }) => (isFromOwner ? [] : { at, text: withoutColours(text) }));
    return requestsIn(own).map(({ line, ...request }) => ({ ...request, at: line.at, log: '', weight: 1 }));
  };
  const last = await read(OUTPUT_LINES.first);
  return last.every(isSuccess) ? last : await read(OUTPUT_LINES.afterFailures);
}
