// The environment variables that say whose a process is.

/** Names agent and subject, so that two agents of one machine never take each other's processes. */
export const OWNER_VARIABLE = 'REKNIT_INSTANCE';

/** Holds the digest of the settings that the process was started with. Programs that rename themselves lose it. */
export const SETTINGS_VARIABLE = 'REKNIT_WAY';

/** Returns the `NAME=value` that is in the environment of all processes of a subject. */
export const ownerMark = (subject: string, scope: string): string => `${OWNER_VARIABLE}=${subject}@${scope}`;

/** Marks the processes of one run of a declared command. They carry no OWNER_VARIABLE, so they are never adopted as the instance. */
export const COMMAND_VARIABLE = 'REKNIT_COMMAND';
