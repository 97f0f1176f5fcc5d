// `reknit upgrade` and `reknit upgrade finish`.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { attempt } from '@reknit/base';
import { findCluster, inspectAgentStop, isAgentRunning, readAgentConfig, unsafeSettingsIn } from '@reknit/operations/cluster';
import { OperationError } from '@reknit/operations/common';
import {
  checkMachine,
  describeStayingInstances,
  finishUpgrade,
  type Host,
  hasMembers,
  requireFloor,
  rollUpgrade,
  singleMachine,
  type UpgradeOptions,
  upgradeMachine,
} from '@reknit/operations/upgrade';
import { confirmStop, warnOfOutages } from '../confirm-stop.js';
import { EXIT } from '../exit-codes.js';
import type { ConfirmFlag, QueryOptions } from '../flag-values.js';
import { jsonDocument } from '../output/json.js';
import { createTerminal, stepPrinter, succeed, terminalFor } from '../output/terminal.js';
import { ownVersion } from '../version.js';

/** Agents on another etcd are upgraded by hand, so only their level is checked. @throws OperationError */
export async function isAnythingToUpgrade(): Promise<boolean> {
  if (singleMachine() !== undefined || (await hasMembers())) return true;
  await requireFloor();
  const dataDir = attempt(() => findCluster(undefined))?.dataDir;
  if (dataDir !== undefined && !(await isAgentRunning(dataDir)))
    throw new OperationError(
      `nothing runs in ${dataDir}, so nothing was upgraded`,
      'start it with  reknit up  of this version, which opens the data of every older one',
      'unreachable',
    );
  return false;
}

export const checkLevel = (): Promise<number> => requireFloor().then(() => EXIT.ok);

type UpgradeFlags = QueryOptions &
  ConfirmFlag &
  Pick<UpgradeOptions, 'back' | 'snapshot' | 'timeout'> & { readonly run?: string; readonly yes?: boolean };

export async function upgrade({ run, yes, confirm, ...flags }: UpgradeFlags): Promise<number> {
  const terminal = terminalFor(flags);
  const changeHost = run === undefined ? undefined : (host: Host) => runFor(host, run);
  const beforeHost = async (dataDir: string, { name }: Host): Promise<void> => {
    terminal.endProgress();
    await requireLosslessRestart(dataDir, name, confirm);
    const outages = await warnOfOutages(dataDir, { host: name, handsOver: false, keepsPrograms: true });
    if (outages.length > 0 && run !== undefined && !(yes || flags.json))
      await confirmStop(`${name} was not restarted`, 'restart it anyway, add  --yes');
  };
  const options = { ...flags, release: ownVersion(), changeHost, beforeHost, onStep: stepPrinter(terminal) };
  const machine = run === undefined && flags.back !== true && flags.endpoints === undefined ? singleMachine() : undefined;
  const told = new Set<string>();
  // Another host reports the files of its instances only once it has been upgraded.
  const tellOfStaying = async (): Promise<void> => {
    const sentences = flags.back === true ? [] : await describeStayingInstances(flags.endpoints).catch(() => []);
    for (const text of sentences.filter((each) => !told.has(each))) createTerminal(process.stderr).line(`  note: ${text}`);
    for (const text of sentences) told.add(text);
  };
  await tellOfStaying();
  const rolled = await (machine === undefined ? rollUpgrade(options) : upgradeMachine(machine, options)).finally(
    terminal.endProgress,
  );
  await tellOfStaying();
  const unsafe = flags.back === true ? [] : unsafeSettingsIn(machine ?? findCluster(flags.endpoints).dataDir);
  for (const { text } of unsafe) terminal.line(`  ${terminal.paint.red('unsafe')}  ${text}`);
  if (flags.json === true) jsonDocument<'upgrade-steps'>({ format: 1, ...rolled, ...(unsafe.length > 0 && { unsafe }) });
  return EXIT.ok;
}

async function requireLosslessRestart(dataDir: string, host: string, confirm: ConfirmFlag['confirm']): Promise<void> {
  const loss = await inspectAgentStop(dataDir, host, confirm);
  if (loss !== undefined) throw new OperationError(`do not restart host ${host} yet`, loss);
}

export async function check({ confirm }: ConfirmFlag): Promise<number> {
  await requireFloor();
  const failure = await checkMachine();
  if (failure !== undefined) throw new OperationError(failure, 'correct that before you upgrade a host with such a database');
  succeed(terminalFor({}), 'nothing on this machine keeps the new version from fencing a database');
  const dataDir = attempt(() => findCluster(undefined))?.dataDir;
  const host = dataDir === undefined ? undefined : readAgentConfig(dataDir)?.gossip?.host;
  if (dataDir === undefined || host === undefined || !(await isAgentRunning(dataDir))) return EXIT.ok;
  await requireLosslessRestart(dataDir, host, confirm);
  succeed(terminalFor({}), `the agent of host ${host} can be restarted now`);
  return EXIT.ok;
}

async function runFor(host: Host, command: string): Promise<void> {
  // The command's output goes to standard error, so that it does not mix with --json.
  const env = { ...process.env, HOST: host.name, ADDRESS: host.address };
  const [code, signal] = await once(spawn('/bin/sh', ['-c', command], { env, stdio: ['inherit', 2, 2] }), 'exit');
  if (code !== 0)
    throw new OperationError(
      `the command of --run ended with ${code ?? signal} for ${host.name}, so no further host is changed`,
      `bring ${host.name} back with either version, and run this command again`,
    );
}

export async function finish(flags: QueryOptions): Promise<number> {
  const { before, level } = await finishUpgrade(flags);
  const terminal = terminalFor(flags);
  if (flags.json === true) jsonDocument<'upgrade'>({ format: 1, level, before });
  if (level === before) terminal.line(`  finished already: level ${level} is in use, and no member supports a higher one`);
  else succeed(terminal, `finished: level ${level} is in use, and older versions are refused from now on`);
  return EXIT.ok;
}
