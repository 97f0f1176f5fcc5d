// Causes that systemd or Docker has on record.
import { say } from '@reknit/base/codes';
import type { CauseEntry, Finding } from '../cause-entry.js';

export const boundService: CauseEntry = {
  name: 'bound-service',
  // The errors of a service without its network or its helper only follow from that.
  precedence: 1,
  location: 'dependency',
  meaning: 'A unit is bound to another that has failed, or a container shares a namespace of another that has exited.',
  confirmedBy: 'systemd or Docker has a record of it',
  fromState({ binding }) {
    if (binding === undefined) return undefined;
    const { kind, name, namespace, command, component } = binding;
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
      blamed: component === undefined ? undefined : { kind: 'component', name: component },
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

export const unitSetup: CauseEntry = {
  name: 'unit-setup',
  // A full disk or a lost mount may be why a step has failed. Whatever else the log suggests is a reading of systemd's own lines.
  precedence: 105,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'systemd could not set up the process of a unit, for example because its program, directory or user is missing.',
  confirmedBy: 'the exit status is one of 200 to 245, and systemd has logged the step or what the step needs is missing',
  fromState({ setup }) {
    if (setup === undefined) return undefined;
    const { problem, name, error = '', setting, line } = setup;
    const common: Omit<Finding, 'summary'> = {
      support: 'confirmed',
      evidence: line === undefined ? [] : [{ source: 'log', text: line }],
    };
    if (problem === 'step') {
      const nextStep = setting === undefined ? say('fix.unit-setup') : say('fix.unit-setup.setting', { setting });
      return { ...common, summary: say('cause.unit-setup', { step: name, error }), nextStep };
    }
    return {
      ...common,
      summary: say(`cause.unit-setup.${problem}`, { name }),
      nextStep: say(`fix.unit-setup.${problem}`, { name }),
    };
  },
  texts: {
    'cause.unit-setup': 'systemd could not start it at the step {step}: {error}',
    'cause.unit-setup.line-ends': 'its script {name} has the line ends of Windows',
    'cause.unit-setup.no-directory': 'its working directory {name} is missing',
    'cause.unit-setup.no-group': 'its group {name} does not exist',
    'cause.unit-setup.no-interpreter': 'the interpreter {name} of its script is missing',
    'cause.unit-setup.no-path': 'the path {name}, which its unit names, is missing',
    'cause.unit-setup.no-program': 'its program {name} is missing',
    'cause.unit-setup.no-user': 'its user {name} does not exist',
    'cause.unit-setup.not-executable': 'its program {name} is not executable',
    'fix.unit-setup': "read systemd's lines in its journal, and correct its unit",
    'fix.unit-setup.line-ends': 'remove the carriage returns from {name}',
    'fix.unit-setup.no-directory': 'create {name}, or correct WorkingDirectory= in its unit',
    'fix.unit-setup.no-group': 'create the group {name}, or correct Group= or SupplementaryGroups= in its unit',
    'fix.unit-setup.no-interpreter': 'install {name}, or correct the first line of the script',
    'fix.unit-setup.no-path': 'create {name}, or correct ReadWritePaths=, BindPaths= or the like in its unit',
    'fix.unit-setup.no-program': 'install {name}, or correct ExecStart= in its unit',
    'fix.unit-setup.no-user': 'create the user {name}, or correct User= in its unit',
    'fix.unit-setup.not-executable': 'make {name} executable, or correct ExecStart= in its unit',
    'fix.unit-setup.setting': 'check what its unit names in {setting}',
  },
};
