// Causes that systemd or Docker has on record.
import { say } from '@reknit/base/codes';
import type { CauseEntry } from '../cause-entry.js';

export const boundService: CauseEntry = {
  name: 'bound-service',
  // The errors of a service without its network or its helper only follow from that.
  precedence: 1,
  location: 'dependency',
  meaning: 'A unit is bound to another that has failed, or a container shares a namespace of another that has exited.',
  confirmedBy: 'systemd or Docker has a record of it',
  fromState({ binding }) {
    if (binding === undefined) return undefined;
    const { kind, name, namespace, command } = binding;
    if (kind === 'namespace-replaced')
      return {
        summary: say('cause.bound-service.replaced', { name, namespace }),
        support: 'confirmed',
        location: 'process',
        nextStep: say('fix.bound-service.replaced', { command }),
      };
    return {
      summary:
        kind === 'namespace-gone'
          ? say('cause.bound-service.gone', { name, namespace })
          : say(kind === 'unit-failed' ? 'cause.bound-service' : 'cause.bound-service.ended', { name }),
      support: 'confirmed',
      nextStep: say('fix.bound-service.named', { name, command }),
    };
  },
  texts: {
    'cause.bound-service': 'it needs {name}, which has failed',
    'cause.bound-service.ended': 'it needs {name}, which has become inactive by itself',
    'cause.bound-service.gone': 'it shares the {namespace} namespace of {name}, which does not run',
    'cause.bound-service.replaced': 'it is cut off, because it shares the {namespace} namespace of {name}, which has restarted',
    'fix.bound-service': 'look at the log of the service that it is bound to',
    'fix.bound-service.named': 'repair {name} first; see  {command}',
    'fix.bound-service.replaced': 'restart it with  {command}',
  },
};
