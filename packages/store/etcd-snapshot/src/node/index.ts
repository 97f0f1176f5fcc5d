export {
  type OpenSnapshotFile,
  openSnapshotFile,
  type VerifyFileOptions,
  verifySnapshotFile,
} from './read-file.js';
export { createSha256, hashSnapshotFile } from './thread-hash.js';
export { type SavedSnapshot, saveSnapshotStream, writeSnapshotFile } from './write-file.js';
