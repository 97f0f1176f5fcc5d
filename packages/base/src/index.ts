export { isThenable, isUint8Array } from './any-realm.js';
export { assert, InvariantError, unreachable } from './assert.js';
export { backOffMs, nextBackOffMs } from './back-off.js';
export type { Brand, Millis } from './brand.js';
export { ByteReader, ByteWriter, MalformedBytesError } from './byte-codec.js';
export {
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  fromBinaryString,
  toBinaryString,
  toHex,
  utf8Decode,
  utf8Encode,
} from './bytes.js';
export { CARRIED_BYTES_MIN, carriedCrc32c, noteCrc32c, rememberCrc32c } from './carried-crc32c.js';
export {
  type CertificateDefect,
  type CertificateNeeds,
  type CertificateSet,
  type CertificateUsage,
  certificateDefects,
  certificationPath,
  renewalDefect,
} from './certificate-defects.js';
export { checkOptions, type OptionRule, type OptionRules, optionRule } from './check-options.js';
export {
  acceptedSecrets,
  type ClusterSecret,
  challengeIn,
  challengeText,
  currentSecret,
  derivedSecret,
  isDerivedSecret,
  PROOF_HEADER,
  PROOF_OFFER,
  provenText,
  type RotatingSecret,
  SECRET_ID_BYTES,
  SECRET_ID_TEXT,
} from './cluster-secret.js';
export { copyOf, sharedCopyOf } from './copy.js';
export { crc32c, crc32cOf, endsWithCrc32c, reseededCrc32c, useNativeCrc32c } from './crc32c.js';
export { deferred } from './deferred.js';
export { formatDuration, parseDuration, parseLenientDuration } from './duration.js';
export { type Assignment, EnvFileError, type EnvFileMode, parseCredentials, parseEnvFile, type Variables } from './env-file.js';
export { attempt, messageOf, parseJson } from './errors.js';
export { Fifo } from './fifo.js';
export { isoTime } from './iso-time.js';
export { formsOf, isPathOrAddress, type KnownSecret } from './known-secrets.js';
export {
  FEATURES,
  type Feature,
  FIRST_RELEASED_LEVEL,
  FLOOR_LEVEL,
  FORMATS,
  type Format,
  type FormatSince,
  formatAt,
  mayWrite,
  newestFormat,
  newestLevel,
  speaks,
} from './levels.js';
export { lowerBound } from './lower-bound.js';
export { ownValue } from './own-value.js';
export { pollFor } from './poll.js';
export { escapedJson, printable, printableJson } from './printable.js';
export { readJson } from './read-json.js';
export { createRedactor, LEFT_OUT, type Redactor, secretsInCommand } from './redact.js';
export { RisingIdMap } from './rising-id-map.js';
export { namesSecret } from './secret-spans.js';
export { sharedLookup } from './shared-lookup.js';
export { shellWord } from './shell-word.js';
