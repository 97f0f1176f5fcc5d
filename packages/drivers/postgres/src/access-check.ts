// Keeps Reknit's roles in order, and reports rules that admit more than they seem to.
//
// A database of version 0.2 is migrated here. Its primary creates the agent's role once all agents are upgraded, and each instance
// drops the lines for older agents when it sees that role.
import type { Millis } from '@reknit/base';
import { changeAccessState, hostAddresses, readAccessState, resolveHosts } from './access-state.js';
import type { Check, Inspected } from './check.js';
import { majorOf } from './data-directory.js';
import { AGENT_USER, REPLICATION_USER, SUPERUSER, slotOf, sqlText } from './names.js';
import { AGENT_ROLE, DROP_OLD_TABLE, HAS_GRANTS, replicationGrants } from './roles.js';
import type { Site } from './site.js';

const RESOLVE_EVERY_MS: Millis = 30_000;

const ROLES = `select ${HAS_GRANTS} as "hasGrants",
  exists (select from pg_roles where rolname = '${AGENT_USER}' and rolsuper and rolcanlogin) as "hasAgent"`;

const DEFAULT_ROLE = `select exists (select from pg_roles where rolname = '${SUPERUSER}' and rolsuper) as "isWanted",
  exists (select from pg_roles where rolname = '${AGENT_USER}' and 'role=${SUPERUSER}' = any (rolconfig)) as "isSet"`;

/** The rules for TCP, each with its network. That is null for a word such as `all`, and for a name. */
const HOST_RULES = `(select *, case when netmask is not null then address::inet & netmask::inet end as network
  from pg_hba_file_rules where type like 'host%') rules`;

const covers = (address: string): string =>
  `case when family(network) = family(${address}) then ${address} & netmask::inet = network end`;

const hostsOf = (site: Site): string => `array[${hostAddresses(site).map(sqlText).join(', ')}]::inet[]`;

export function accessCheck(): Check {
  let resolvedAt = Number.NEGATIVE_INFINITY;
  return async (inspected) => {
    if (performance.now() - resolvedAt > RESOLVE_EVERY_MS) {
      resolvedAt = performance.now();
      await resolveHosts(inspected.site, 'all', inspected.call);
    }
    return {
      problems: [...(await keepRoles(inspected)), ...(await trustBehindProxy(inspected))],
    };
  };
}

async function keepRoles(inspected: Inspected): Promise<readonly string[]> {
  const { site, server, status, call } = inspected;
  const { layout } = site;
  const run = (statements: readonly string[]): Promise<unknown> => server.query(statements.join('; '), call);
  const { hasGrants, hasAgent } = (await server.query<{ hasGrants: boolean | null; hasAgent: boolean }>(ROLES, call))[0]!;
  if (hasGrants === null)
    return [`the role ${REPLICATION_USER} is missing: create it with LOGIN REPLICATION and the password REPLICATION_PASSWORD`];
  if (!hasGrants && !status.isStandby) await run(replicationGrants(majorOf(layout.data)));
  const { isLegacy } = readAccessState(layout);
  if (!hasAgent) {
    if (status.isStandby) return [];
    const strangers = isLegacy ? await unknownAddresses(inspected) : [];
    if (strangers.length > 0) return strangers;
    await run([...AGENT_ROLE, ...DROP_OLD_TABLE]);
  }
  changeAccessState(layout, { isLegacy: false, lacksAgentRole: false, actsAsSuperuser: await keepDefaultRole(inspected) });
  return [];
}

/** What a person creates through the agent's role must belong to `postgres`. pgBackRest uses that role too, and needs a superuser. */
async function keepDefaultRole({ server, status, call }: Inspected): Promise<boolean> {
  const { isWanted, isSet } = (await server.query<{ isWanted: boolean; isSet: boolean }>(DEFAULT_ROLE, call))[0]!;
  if (isWanted === isSet || status.isStandby) return isWanted && isSet;
  await server.query(`alter role ${AGENT_USER} ${isWanted ? `set role = ${SUPERUSER}` : 'reset role'}`, call);
  return isWanted;
}

/** A host with several networks may connect from another address than its declared one. The migration must not shut it out. */
async function unknownAddresses({ site, server, call }: Inspected): Promise<readonly string[]> {
  const names = site.instance.peers.map((peer) => sqlText(slotOf(peer)));
  const found = await server.query<{ address: string }>(
    `select distinct host(client_addr) as address from pg_stat_replication
      where application_name in (${names.join(', ')}) and client_addr <> all (${hostsOf(site)})
        and not exists (select from ${HOST_RULES} where 'replication' = any (database) and auth_method <> 'reject'
          and user_name && '{all,${REPLICATION_USER}}' and ${covers('client_addr')})`,
    call,
  );
  return found.map(
    ({ address }) =>
      `a replica connects from ${address}, which is no host's declared address, so the wider access of version 0.2 stays: add  host postgres,replication ${REPLICATION_USER} NETWORK scram-sha-256  to  hba:  for the hosts' network`,
  );
}

/** A proxy that listens only on the loopback, or a rule for every address, lets in nobody new. */
async function trustBehindProxy({ site, server, call }: Inspected): Promise<readonly string[]> {
  if (site.instance.hasProxy !== true || hostAddresses(site).every((each) => each === '127.0.0.1' || each === '::1')) return [];
  const [rule] = await server.query<{ address: string; method: string }>(
    `select address, auth_method as method from ${HOST_RULES}, unnest(${hostsOf(site)}) host
      where auth_method in ('trust', 'ident') and (address in ('samehost', 'samenet') or netmask not in ('0.0.0.0', '::') and ${covers('host')})
      order by line_number limit 1`,
    call,
  );
  if (rule === undefined) return [];
  return [
    `the ${rule.method} rule for ${rule.address} in pg_hba.conf admits the proxy's clients without a password, because they come from a host's address: use scram-sha-256 there, or remove  replication.proxy`,
  ];
}
