// A replica reconnects by itself, and replaces its data with those of whatever primary it finds. So it logs in as a user that is named
// after its dataset and after the epoch for which it was cleared. Only the primary of that epoch has this user.
import { createHash } from 'node:crypto';
import type { Call } from '@reknit/model';
import { type Command, type Login, replicationUser } from './connection.js';

export const isReplicationUser = (name: string): boolean => /^reknit-[0-9a-f-]{36}(\+[0-9a-f-]+){0,3}$/.test(name);

const ruleFor = (password: string): string =>
  password === '' ? 'nopass' : `#${createHash('sha256').update(password).digest('hex')}`;

/** Without a password a replica would not log in at all. */
const sentFor = (password: string): string => password || 'none';

/** The former password must not open a copy of the data. Streams that are open go on. */
export const changeReplicaLogins = (users: readonly string[], password: string): readonly Command[] => [
  ...users.filter(isReplicationUser).map((user): Command => ['ACL', 'SETUSER', user, 'resetpass', ruleFor(password)]),
  ['CONFIG', 'SET', 'masterauth', sentFor(password)],
];

/** A primary without an extent keeps no data on disk. */
export const loginOfReplica = (dataset: string, password: string, { clearance }: Call): Login => ({
  user: replicationUser(dataset, clearance?.source?.extent && clearance.epoch),
  password: sentFor(password),
});

interface Admission {
  readonly dataset: string;
  readonly password: string;
  readonly isPersistent: boolean;
  /** The users that the server has, and whether it is about to be promoted. */
  readonly users: readonly string[];
  readonly isNewPrimary: boolean;
}

/** A primary that serves keeps the users of its earlier agents, because its replicas are logged in as those. */
export function admitReplicas(
  { dataset, password, isPersistent, users, isNewPrimary }: Admission,
  { epoch }: Call,
): readonly Command[] {
  const wanted = [replicationUser(dataset, epoch), ...(isPersistent ? [] : [replicationUser(dataset)])];
  const earlier = users.filter((name) => name.startsWith(replicationUser(dataset)) && !wanted.includes(name));
  const admit = (user: string): Command => [
    'ACL',
    'SETUSER',
    user,
    'on',
    'resetpass',
    ruleFor(password),
    '+psync',
    '+sync',
    '+replconf',
    '+ping',
  ];
  return [...wanted.map(admit), ...earlier.map((user): Command => (isNewPrimary ? ['ACL', 'DELUSER', user] : admit(user)))];
}
