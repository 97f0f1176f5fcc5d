export { PROTOCOL_NAMES, type ProtocolName, StartError, type StartErrorCode } from '@reknit/store';
export type { BackupOptions, EmbeddedMemberOptions } from './options.js';
export { type BackupState, type EmbeddedMember, type MemberEnd, startEmbeddedMember } from './start-member.js';
export { directoryStorage, type MemberStorage, memoryStorage } from './storage.js';
