export {
  type AccessFlags,
  choosePlace,
  type DeclaredPlace,
  declaredIn,
  declaresPlace,
  openRepository,
  type TargetFlags,
  targetOf,
  withBackupErrors,
  withPlaceMemory,
} from './backup-place.js';
export { tryBackupPlace } from './try-backup-place.js';
