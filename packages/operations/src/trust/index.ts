export { disableAuth, setRootPassword } from './reset-auth.js';
export { type RotateOptions, rotateSecret } from './rotate-secret.js';
