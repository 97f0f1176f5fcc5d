// Names the instances of a fleet that stay on their hosts after an upgrade, although their declarations would let them move.
// An agent that has not been upgraded records no files, so the processes of this host are inspected from here.

import { subjectsOf } from '@reknit/config';
import { inspectProgram, isJudgedByFiles } from '@reknit/examine';
import { describeStay, stayingInstancesIn } from '@reknit/host/agent';
import { keepsHost } from '@reknit/model';
import { queryAgent } from '../cluster/agent/query-agent.js';
import { findCluster } from '../cluster/deployment/find-cluster.js';
import { readAgentConfig } from '../cluster/layout/agent-config.js';

/** Returns one sentence for each instance, and none outside a fleet or without an agent. */
export async function describeStayingInstances(endpoints: string | undefined): Promise<readonly string[]> {
  const { dataDir } = findCluster(endpoints);
  const { gossip, components = [] } = (dataDir === undefined ? undefined : readAgentConfig(dataDir)) ?? {};
  const judged = components.filter((each) => isJudgedByFiles(each) && (each.policy.hosts?.length ?? 0) > 1);
  if (dataDir === undefined || gossip?.host === undefined || judged.length === 0) return [];
  const { answer } = await queryAgent(dataDir, (agent) => agent.call('status', { withEvidence: true }).catch(() => undefined));
  const { subjects = [], evidence } = answer ?? {};
  const reported = stayingInstancesIn(evidence?.hosts ?? []);
  const instances = judged.flatMap((component) =>
    subjects.filter(({ subject }) => subjectsOf(component).includes(subject)).map((status) => ({ component, ...status })),
  );
  const [sentences, unseen]: [string[], string[]] = [[], []];
  for (const { component, subject, state, process, files } of instances) {
    const known = reported.find((each) => each.subject === subject);
    if (known !== undefined) sentences.push(describeStay(subject, known.host, known.files));
    else if (state === 'elsewhere') unseen.push(subject);
    else {
      const found = files ?? (await inspectProgram(component, subject, process));
      if (keepsHost(found)) sentences.push(describeStay(subject, gossip.host, found));
    }
  }
  // Once this host is upgraded, the others are too, or an earlier run has said this.
  if (unseen.length === 0 || subjects.some(({ files }) => files !== undefined)) return sentences;
  const others = `instances on other hosts stay there if they keep files (${unseen.join(', ')}); run  reknit upgrade  there to see which do`;
  return [...sentences, others];
}
