// The buttons of the demo, which kill, freeze or cut off one of its members.
import { type DashboardSources, type Progress, readSecret } from '@reknit/host/agent';
import { injectFault } from '@reknit/host/faults';
import { clientUrl, peerUrl, readLayout } from '../cluster/layout/layout.js';
import { Refused } from './refusal.js';

export const FAULTS = ['kill', 'freeze', 'cut-off'] as const;

/** This is long enough for the diagnosis, and short enough to watch the member return. */
const CUT_MS = 15_000;

/** @throws Refused */
export async function causeFault(sources: DashboardSources, fault: (typeof FAULTS)[number], member: string): Promise<Progress> {
  const { config, engine, runtime } = sources;
  if (config.dashboard?.isDemo !== true) throw new Refused('refused', 'only the demo causes faults; start it with  reknit demo');
  const nodes = readLayout(config.dataDir)?.nodes ?? [];
  const victim = nodes.find(({ name }) => name === member);
  if (victim === undefined) throw new Refused('invalid', `there is no member "${member}"`);
  const running = engine.status().subjects.find(({ subject }) => subject === member)?.process;
  if (running === undefined || runtime.processes.state(running) === 'gone')
    throw new Refused('refused', `${member} is not running`);
  if (fault !== 'cut-off') {
    process.kill(running.pid, fault === 'kill' ? 'SIGKILL' : 'SIGSTOP');
    return { message: `${member} (pid ${running.pid}) is ${fault === 'kill' ? 'killed' : 'frozen'}` };
  }
  const cut = (from: typeof victim, peers: string): Promise<void> =>
    injectFault(clientUrl(from), readSecret(config.secretFile), { kind: 'cut-links', peers, ms: CUT_MS });
  await cut(victim, '').catch(() => Promise.reject(new Refused('refused', `${member} does not answer`)));
  // A member that is down sends nothing anyway.
  await Promise.allSettled(nodes.filter((node) => node !== victim).map((node) => cut(node, new URL(peerUrl(victim)).host)));
  return { message: `${member} is cut off from the other members for ${CUT_MS / 1000} s` };
}
