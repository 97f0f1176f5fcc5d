import { findAgent } from './agent-launcher.js';

/** Returns what this host's agent has found wrong with itself, for a command that has just started it or attached to it. */
export async function warningsOfAgent(dataDir: string): Promise<readonly string[]> {
  const agent = await findAgent(dataDir).catch(() => undefined);
  const status = await agent?.status({ withEvidence: true }).catch(() => undefined);
  agent?.close();
  const { problems = [], warning } = status?.evidence?.hosts.find(({ isLocal }) => isLocal)?.report?.agent ?? {};
  return [...problems.map(({ text }) => `the agent is degraded: ${text}`), warning].flatMap((text) =>
    text ? `warning: ${text}` : [],
  );
}
