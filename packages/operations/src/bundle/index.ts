export { collectBundle } from './collect.js';
export { Collection, type Missing } from './collection.js';
export { checksumOf } from './redact.js';
export { type TarFile, tar } from './tar.js';
