// The texts of the refusals of an agent.
export const REFUSALS = {
  'command.forbidden': '"{command}" is not open to the caller "{caller}", only to {callers}',
  'command.forwarded': 'host {host}: {reason}',
  'command.host-exists': 'the fleet has host {host} at {address}',
  'command.host-in-fleet': 'host {host} is in the fleet',
  'command.no-end-time': 'a maintenance needs an end time',
  'command.no-remote-commands': 'this agent was started without  fleet.remoteCommands: true',
  'command.refused': '{reason}',
  'command.remote-member': '{subject} is a member of the store, which only its own host can stop',
  'command.removes-itself': 'a host cannot remove itself',
  'command.still-starting': 'the agent is still starting; try again',
  'command.too-many-operations': '{count} operations are running already; try again later',
  'command.unknown': 'unknown command, or one with wrong arguments',
  'command.unknown-component': 'no component "{name}" is known here; there are {known}',
} as const;
