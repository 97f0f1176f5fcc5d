export {
  hashSnapshotFile,
  type OpenSnapshotFile,
  openSnapshotFile,
  type VerifyFileOptions,
  verifySnapshotFile,
} from './read-file.js';
export { type SavedSnapshot, saveSnapshotStream, writeSnapshotFile } from './write-file.js';
