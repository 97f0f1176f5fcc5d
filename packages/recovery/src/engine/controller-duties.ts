// Connects the duties of the controller to this agent's journal, restraints and events.
import { ControllerDuties } from '../fleet/controller/duties.js';
import type { ControllerElection } from '../fleet/controller/election.js';
import { reasonsBut, whyNot } from '../recover/why-not.js';
import { EVERYTHING } from '../state/journal/entries.js';
import type { Placement } from './fleet-duties.js';
import type { HostContext } from './host-context.js';
import { agentView } from './host-view.js';
import type { Reporter } from './reporter.js';

export function createDuties(
  host: HostContext,
  reporter: Reporter,
  election: ControllerElection,
  placement: Placement | undefined,
): ControllerDuties {
  const { runtime, store, agentId, driver, settings, journal } = host;
  return new ControllerDuties({
    clock: runtime.clock,
    stamp: () => host.wall(),
    store,
    driver,
    agentId,
    verification: settings.verification,
    callTimeoutMs: settings.probeTimeoutMs,
    election,
    isOwn: ({ id, subject }) => journal.memory.incidents.has(id) || placement?.dispatcher.hasPlace(subject) === true,
    objection: () => {
      // The duties only verify and keep records, which an agent in mode observe does too.
      const reasons = whyNot('wait', { subject: EVERYTHING, asker: 'controller', view: agentView(host) });
      return reasonsBut(reasons, 'observe')[0]?.text;
    },
    onWritten: (incident, text) => reporter.tellForeign(incident, text),
  });
}
