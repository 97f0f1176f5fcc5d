// Writes the pg_hba.conf and pg_ident.conf that a server uses: Reknit's own lines, then `hba:`, then the files in the data.
import { userInfo } from 'node:os';
import { linesOf, readRules, withoutTrustIn } from './access-rules.js';
import { changeAccessState, hostAddresses, readAccessState } from './access-state.js';
import { writeGenerated } from './generated-file.js';
import type { Layout } from './layout.js';
import { AGENT_USER, REPLICATION_USER, SUPERUSER } from './names.js';
import type { Site } from './site.js';

const AGENT_AS_SUPERUSER = `local all ${SUPERUSER} peer map=reknit`;

const textOf = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

export const isAccessClosed = (layout: Layout): boolean => readAccessState(layout).isClosed;

/** It takes effect at the next start or reload. While access is `closed`, only Reknit's own roles can connect. */
export function writeAccess(site: Site, access: 'open' | 'closed'): void {
  changeAccessState(site.layout, { isClosed: access === 'closed' });
  writeGenerated(site.layout, 'pg_ident.conf', identText(site));
  writeGenerated(site.layout, 'pg_hba.conf', hbaText(site));
}

/** The agent connects through the socket as the user it is, so a changed password cannot hide a server from it. */
export function identText({ layout, instance }: Site): string {
  const { isLegacy, isClosed } = readAccessState(layout);
  const agent = userInfo().username;
  const mapping = (account: string, role: string): string => `reknit "${account.replaceAll('"', '""')}" ${role}`;
  return textOf([
    mapping(agent, AGENT_USER),
    mapping(agent, SUPERUSER),
    ...(isLegacy && !isClosed ? [mapping(instance.launch().env.USER ?? agent, SUPERUSER)] : []),
    // pgBackRest and `reknit exec` run as the server's user, who owns the data anyway.
    mapping(instance.launch().env.USER ?? agent, AGENT_USER),
    ...readRules(layout, layout.inData('pg_ident.conf')),
  ]);
}

export function hbaText(site: Site): string {
  const { layout, instance } = site;
  const { isClosed, isLegacy, lacksAgentRole } = readAccessState(layout);
  const hosts = hostAddresses(site).map((address) => `${address}/${address.includes(':') ? 128 : 32}`);
  const replicationFrom = (address: string): string => `host postgres,replication ${REPLICATION_USER} ${address} scram-sha-256`;
  const ofAgent = [
    ...(lacksAgentRole ? [AGENT_AS_SUPERUSER] : []),
    `local all,replication ${AGENT_USER} peer map=reknit`,
    `host all,replication ${AGENT_USER} all reject`,
  ];
  if (isClosed) return textOf([...ofAgent, ...hosts.map(replicationFrom)]);
  const ofOlderAgents = [replicationFrom('all'), ...hosts.map((host) => `host postgres ${SUPERUSER} ${host} scram-sha-256`)];
  const declared = instance.settings.hba ?? [];
  return textOf([
    ...ofAgent,
    ...(isLegacy ? [...declared, ...ofOlderAgents] : [...hosts.map(replicationFrom), ...declared]),
    ...readRules(layout, layout.inData('pg_hba.conf')).flatMap((rule) => withoutTrustIn(REPLICATION_USER, rule)),
  ]);
}

/** Lets the agent in as `postgres` after the next reload, until an inspection has found its own role in order again. */
export function admitAgentAsSuperuser(layout: Layout): void {
  const rules = linesOf(layout.readText(layout.inOwn('pg_hba.conf'))).filter((rule) => rule !== AGENT_AS_SUPERUSER);
  changeAccessState(layout, { lacksAgentRole: true });
  writeGenerated(layout, 'pg_hba.conf', textOf([AGENT_AS_SUPERUSER, ...rules]));
}
