// Connects the election and the duties of the controller to this agent's journal, restraints and events.
import { say } from '@reknit/base/codes';
import { ControllerDuties, ControllerElection } from '@reknit/fleet';
import { EVERYTHING } from '@reknit/model';
import { reasonsBut, whyNot } from '@reknit/repair';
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

/** @param terms the loops that run while this agent is the controller */
export function createElection(
  context: HostContext,
  reporter: Reporter,
  host: string | undefined,
  terms: () => readonly (ControllerDuties['term'] | undefined)[],
): ControllerElection {
  const { runtime, store, agentId, observer, driver, level } = context;
  let outdated = '';
  return new ControllerElection(
    { clock: runtime.clock, store, agentId, observer, subjects: driver.subjects, host, level },
    {
      onOutdated: (reason) => {
        if (reason !== outdated) reporter.tell(undefined, reason);
        outdated = reason;
      },
      onElected: (controllerEpoch) => {
        reporter.tell(undefined, say('incident.controller-elected', { epoch: controllerEpoch }));
        for (const term of terms()) term?.begin(controllerEpoch);
      },
      onDeposed: (controllerEpoch, reason) => {
        for (const term of terms()) term?.end();
        reporter.tell(undefined, `no longer the controller of epoch ${controllerEpoch}: ${reason}`);
      },
    },
  );
}
