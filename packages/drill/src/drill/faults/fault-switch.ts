// Sets the fault switches of a drill's victim, which requires the cluster's secret.
import { readFileSync } from 'node:fs';
import { type Fault, injectFault } from '@reknit/host/member';
import { clientUrl, peerUrl, type SupervisedCluster, secretPath } from '@reknit/operations/cluster';
import { OperationError, reasonOf } from '@reknit/operations/common';

export async function setFaultSwitch({ layout, dataDir }: SupervisedCluster, name: string, fault: Fault): Promise<void> {
  const node = layout.nodes.find((each) => each.name === name)!;
  try {
    await injectFault(clientUrl(node), readFileSync(secretPath(dataDir)), fault);
  } catch (error) {
    throw new OperationError(`the fault could not be injected into ${name}: ${reasonOf(error)}`, `see the logs in ${dataDir}`);
  }
}

/** Returns the addresses at which peers dial these nodes. */
export const peerAddresses = ({ layout }: SupervisedCluster, names: readonly string[]): string =>
  layout.nodes
    .filter(({ name }) => names.includes(name))
    .map((node) => new URL(peerUrl(node)).host)
    .join(',');

export const otherNodeNames = ({ layout }: SupervisedCluster, victim: string): readonly string[] =>
  layout.nodes.map(({ name }) => name).filter((name) => name !== victim);
