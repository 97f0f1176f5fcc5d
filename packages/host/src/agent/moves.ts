// Gives the engine's planned moves what only the agent knows: the declaration's `rollout:`, and the addresses of the hosts.
import { isLoopback, subjectsOf } from '@reknit/config';
import type { MoveOptions } from '@reknit/fleet';
import type { ComponentDriver } from '@reknit/programs';
import { pauseOf } from '@reknit/rollout';
import type { AgentConfig } from './agent-config.js';
import type { Specification } from './desired/specification.js';

const machineOf = (address: string): string => (isLoopback(address) ? 'loopback' : address.slice(0, address.lastIndexOf(':')));

function neighboursIn({ gossip }: AgentConfig): readonly string[] {
  const hosts = Object.entries(gossip?.names ?? {}).map(([address, name]) => ({ name, machine: machineOf(address) }));
  const own = hosts.find(({ name }) => name === gossip?.host);
  return hosts.filter(({ machine }) => machine === own?.machine).map(({ name }) => name);
}

export function moveOptionsOf(
  config: AgentConfig,
  specification: Specification,
  driver: () => ComponentDriver,
  isChanging: () => boolean,
): MoveOptions {
  const componentOf = (subject: string) =>
    specification.declaration.components.find((each) => subjectsOf(each).includes(subject));
  return {
    neighbours: () => neighboursIn(config),
    isChanging,
    pauseMsOf: (subject) => {
      const component = componentOf(subject);
      return component === undefined ? 0 : pauseOf(component, component.ports[0]);
    },
    steerTraffic: async (subject, command) => {
      const rollout = componentOf(subject)?.rollout;
      if (rollout?.[command] === undefined) return undefined;
      const { ok, detail } = await driver().runForRollout(subject, command, rollout);
      return ok ? undefined : `its ${command} command failed: ${detail}`;
    },
  };
}
