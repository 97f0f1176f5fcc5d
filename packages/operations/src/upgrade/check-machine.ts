// Tests what this version needs of the machine. Without this the operator would learn of a failure only from the new agent.
import { hostname } from 'node:os';
import { whyFencingFails } from '@reknit/host/agent';
import { createNodeRuntime, supervisionObstacle } from '@reknit/runtime/node';

/** Returns what will not work here, or undefined. */
export async function checkMachine(): Promise<string | undefined> {
  if (supervisionObstacle() !== undefined) return undefined;
  const failure = await whyFencingFails(createNodeRuntime({ log: { log: () => undefined } }), process.cwd());
  return failure && `on ${hostname()} the new version will promote no database that has replicas, because ${failure}`;
}
