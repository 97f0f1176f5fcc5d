// Implements the detectors' `Instruments` on Node.js.

import { createRedactor } from '@reknit/base';
import type { Instruments, ProbeSpec } from '@reknit/diagnosis';
import type { Inherit } from '@reknit/launch';
import { createLogReader, createLogTail, measuringRoom, recordingProbes, scrape } from '@reknit/linux';
import type { Logger } from '@reknit/runtime';
import { proberOf } from '../logins/logins.js';
import { askProbe } from './ask-probe.js';

/** @param log is told when the code of a kind starts and stops failing */
export function createInstruments(log?: Logger, inherit?: Inherit): Instruments {
  const probes = reportingSkips(log, inherit);
  return {
    ...probes,
    ...recordingProbes(probes.ask),
    activityOf: (login) => proberOf(login).activity(),
    scrape,
    tail: createLogTail,
    readLog: createLogReader,
    room: measuringRoom(),
  };
}

function reportingSkips(log: Logger | undefined, inherit: Inherit | undefined): Pick<Instruments, 'ask' | 'whySkipped'> {
  const failures = new Map<string, string>();
  const nameOf = (probe: ProbeSpec): string => `${probe.kind === 'driver' ? probe.target?.subject : ''}: ${probe.name}`;
  return {
    whySkipped: (probe) => failures.get(nameOf(probe)),
    async ask(probe, timeoutMs) {
      const answer = await askProbe(probe, timeoutMs, inherit);
      if (probe.kind !== 'driver' || answer.skipped === 'loading') return answer;
      const { subject, env = {}, driver } = probe.target ?? {};
      const name = nameOf(probe);
      if (answer.skipped === undefined && failures.delete(name)) log?.log('info', `${name} works again`, { subject });
      if (answer.skipped === undefined) return answer;
      const isNew = !failures.has(name);
      failures.set(name, `${createRedactor(Object.entries(env))(answer.detail)}; correct ${driver}`);
      if (isNew) log?.log('warn', `${name}: ${failures.get(name)}`, { subject });
      return answer;
    },
  };
}
