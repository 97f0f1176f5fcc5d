export const CONTROLLER_KEY = 'reknit/controller';
/** The agent that runs the backup holds this key. Agents of the first release never read it. */
export const BACKUP_KEY = 'reknit/backup';
/** This key exists while the agent's session lives. The members read from it which level the agent speaks. */
export const agentKey = (agentId: string): string => `reknit/agents/${agentId}`;
/** This key holds the level of the agents' records if they are kept in an existing etcd. */
export const LEVEL_KEY = 'reknit/level';
/** It outlasts the sessions, and tells the members that an upgrade waits for an operator even while no agent runs. */
export const FLEET_KEY = 'reknit/fleet';
