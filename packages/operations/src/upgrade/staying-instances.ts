// Names the instances of a fleet that stay on their hosts after an upgrade, although their declarations would let them move.
// An agent that has not been upgraded records no files, so the processes of this host are inspected from here.
import { inspectProgram, isJudgedByFiles, subjectsOf } from '@reknit/drivers';
import { keepsHost, sayKeptFiles } from '@reknit/recovery';
import { readAgentConfig } from '../cluster/agent/agent-config.js';
import { queryAgent } from '../cluster/agent/query-agent.js';
import { findCluster } from '../cluster/deployment/find-cluster.js';
import { stayingInstancesIn } from '../cluster/fleet/staying-files.js';

/** Returns one sentence for each instance, and none outside a fleet or without an agent. */
export async function describeStayingInstances(endpoints: string | undefined): Promise<readonly string[]> {
  const { dataDir } = findCluster(endpoints);
  const { gossip, components = [] } = (dataDir === undefined ? undefined : readAgentConfig(dataDir)) ?? {};
  const judged = components.filter((each) => isJudgedByFiles(each) && (each.policy.hosts?.length ?? 0) > 1);
  if (dataDir === undefined || gossip?.host === undefined || judged.length === 0) return [];
  const { answer } = await queryAgent(dataDir, (agent) => agent.call('status', { withEvidence: true }).catch(() => undefined));
  const reported = stayingInstancesIn(answer?.evidence?.hosts ?? []);
  const sentences: string[] = [];
  for (const component of judged)
    for (const { subject, state, process, files: recorded } of answer?.subjects ?? []) {
      if (!subjectsOf(component).includes(subject)) continue;
      const [host, files] =
        state === 'elsewhere'
          ? [reported.find((each) => each.subject === subject)?.host, recorded]
          : [gossip.host, recorded ?? (await inspectProgram(component, subject, process))];
      if (host !== undefined && keepsHost(files))
        sentences.push(`${subject} stays on ${host}, even if that host is lost, because ${sayKeptFiles(subject, files).text}`);
    }
  return sentences;
}
