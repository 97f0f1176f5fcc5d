// Decides which hosts an upgrade still has to change, and in which order.

/** What a program says about itself. Members of the first release name no `release`. */
export interface ProgramVersion {
  /** The highest level of formats that it knows. */
  readonly knows: number;
  readonly release?: string | undefined;
}

export interface HostMember {
  readonly name: string;
  readonly id: bigint;
  readonly endpoint: string;
  readonly votes: boolean;
  readonly version: ProgramVersion;
  /** The keyspaces that it leads. */
  readonly leads: readonly string[];
}

export interface Host {
  readonly name: string;
  /** The address of its members, or its name if it has none. */
  readonly address: string;
  readonly members: readonly HostMember[];
  /** The highest level that each of its agents knows. */
  readonly agentLevels: readonly number[];
}

export interface Goal {
  readonly direction: 'forward' | 'back';
  /** The version of this command, which is the newer one in both directions. */
  readonly own: ProgramVersion;
  /** The version that the upgrade began with, if that is known. */
  readonly from?: ProgramVersion | undefined;
}

/** Negative if `left` is older. A pre-release such as 1.0.0-rc.1 is older than its release. */
export function compareVersions(left: ProgramVersion, right: ProgramVersion): number {
  const parts = ({ release = '' }: ProgramVersion): readonly string[] => release.split(/-(.*)/);
  const [[leftNumber = '', leftTag], [rightNumber = '', rightTag]] = [parts(left), parts(right)];
  const compare = (one: string, other: string): number => one.localeCompare(other, 'en', { numeric: true });
  const byTag =
    leftTag === undefined || rightTag === undefined
      ? Number(leftTag === undefined) - Number(rightTag === undefined)
      : compare(leftTag, rightTag);
  return left.knows - right.knows || compare(leftNumber, rightNumber) || byTag;
}

export const describeVersion = ({ knows, release }: ProgramVersion): string =>
  release === undefined ? `level ${knows}` : `${release} (level ${knows})`;

/** An agent tells only its level. Between two versions of one level it therefore counts as changed. */
export function isChanged({ members, agentLevels }: Host, { direction, own, from }: Goal): boolean {
  if (direction === 'forward')
    return (
      members.every(({ version }) => compareVersions(version, own) === 0) && agentLevels.every((level) => level === own.knows)
    );
  const olderLevel = from?.knows ?? Math.max(own.knows - 1, ...members.map(({ version }) => version.knows));
  return members.every(({ version }) => compareVersions(version, own) < 0) && agentLevels.every((level) => level <= olderLevel);
}

/** Hosts without a member come first, then followers, and the leader of the clients' keyspace last. */
export function hostsToChange(hosts: readonly Host[], goal: Goal): readonly Host[] {
  const rank = ({ members }: Host): number => {
    const leads = members.flatMap((member) => member.leads);
    if (leads.length > 0) return leads.includes('default') ? 3 : 2;
    return Math.min(1, members.length);
  };
  return hosts
    .filter((host) => !isChanged(host, goal))
    .toSorted((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name));
}

/** Returns an older member that the host's new agent has adopted, and prefers one that leads nothing. */
export function adoptedMemberOf({ members, agentLevels }: Host, own: ProgramVersion): HostMember | undefined {
  if (agentLevels.length === 0 || agentLevels.some((level) => level < own.knows)) return undefined;
  const older = members.filter(({ version }) => version.knows < own.knows);
  return older.find(({ leads }) => leads.length === 0) ?? older[0];
}

/** Prefers a voter that need not be restarted any more, so that the leadership moves once. */
export function successorOf(host: Host, hosts: readonly Host[], goal: Goal): HostMember | undefined {
  return [...hosts.filter((each) => isChanged(each, goal)), ...hostsToChange(hosts, goal).toReversed()]
    .filter(({ name }) => name !== host.name)
    .flatMap(({ members }) => members)
    .find(({ votes }) => votes);
}
