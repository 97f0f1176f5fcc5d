export { disableAuth, setRootPassword } from './reset-auth.js';
export { type RotateOptions, rotateSecret } from './rotate-secret.js';
export { changeRole, changeUser, enableAuth, type Grant, listUsers, type RoleChange, type UserChange } from './users.js';
