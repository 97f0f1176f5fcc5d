// The environment variables that say whose a process is.

/** Names agent and subject, so that two agents of one machine never take each other's processes. */
export const OWNER_VARIABLE = 'REKNIT_INSTANCE';

/** What the process was started as, which is not what is declared by now. Programs that rename themselves lose it. */
export const WAY_VARIABLE = 'REKNIT_WAY';

/** As it stands in the environment of all processes of a subject. */
export const ownerMark = (subject: string, scope: string): string => `${OWNER_VARIABLE}=${subject}@${scope}`;

/** Marks the processes of one run of a declared command. They carry no OWNER_VARIABLE, so they are never adopted as the instance. */
export const COMMAND_VARIABLE = 'REKNIT_COMMAND';
