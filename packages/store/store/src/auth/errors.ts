// The failures of authentication and authorisation. Those that etcd has keep its code and text, because clients match on both.
import { type Failure, Status } from '@reknit/grpc';

const etcd = (code: Failure['code'], text: string): Failure => ({ code, message: `etcdserver: ${text}` });

type AuthErrorName =
  | 'noRootUser'
  | 'noRootRole'
  | 'userExists'
  | 'userEmpty'
  | 'userNotFound'
  | 'roleExists'
  | 'roleEmpty'
  | 'roleNotFound'
  | 'wrongPassword'
  | 'permissionNotGiven'
  | 'permissionDenied'
  | 'roleNotGranted'
  | 'permissionNotGranted'
  | 'notEnabled'
  | 'invalidToken'
  | 'invalidManagement'
  | 'oldRevision'
  | 'noPasswordUser'
  | 'passwordTooLong'
  | 'verifyOnly'
  | 'justEnabled'
  | 'tooLarge';

export const AuthErrors: Readonly<Record<AuthErrorName, Failure>> = {
  noRootUser: etcd(Status.failedPrecondition, 'root user does not exist'),
  noRootRole: etcd(Status.failedPrecondition, 'root user does not have root role'),
  userExists: etcd(Status.failedPrecondition, 'user name already exists'),
  userEmpty: etcd(Status.invalidArgument, 'user name is empty'),
  userNotFound: etcd(Status.failedPrecondition, 'user name not found'),
  roleExists: etcd(Status.failedPrecondition, 'role name already exists'),
  roleEmpty: etcd(Status.invalidArgument, 'role name is empty'),
  roleNotFound: etcd(Status.failedPrecondition, 'role name not found'),
  wrongPassword: etcd(Status.invalidArgument, 'authentication failed, invalid user ID or password'),
  permissionNotGiven: etcd(Status.invalidArgument, 'permission not given'),
  permissionDenied: etcd(Status.permissionDenied, 'permission denied'),
  roleNotGranted: etcd(Status.failedPrecondition, 'role is not granted to the user'),
  permissionNotGranted: etcd(Status.failedPrecondition, 'permission is not granted to the role'),
  notEnabled: etcd(Status.failedPrecondition, 'authentication is not enabled'),
  invalidToken: etcd(Status.unauthenticated, 'invalid auth token'),
  invalidManagement: etcd(Status.invalidArgument, 'invalid auth management'),
  oldRevision: etcd(Status.invalidArgument, 'revision of auth store is old'),
  noPasswordUser: { code: Status.unknown, message: 'auth: authentication failed, password was given for no password user' },
  passwordTooLong: { code: Status.unknown, message: 'bcrypt: password length exceeds 72 bytes' },
  verifyOnly: { code: Status.unknown, message: 'auth: token signing attempted with verify-only key' },
  /** Its code makes clients open the stream again by themselves. */
  justEnabled: { code: Status.unavailable, message: 'reknit: authentication was enabled; open the stream again as a user' },
  tooLarge: {
    code: Status.resourceExhausted,
    message: 'reknit: the users and roles would take more than 2 MiB; delete some, or grant ranges instead of single keys',
  },
};

const ALL: ReadonlySet<Failure> = new Set(Object.values(AuthErrors));

export const isAuthFailure = (failure: Failure): boolean => ALL.has(failure);
