// The units of `reknit unit`. That of `reknit init` is made into one for a reknit.yaml on this machine, by default for a user's own systemd.
import { join, resolve } from 'node:path';
import { ROOT_WATCH_DIRECTORY } from '../cluster/deployment/running-watch.js';
import { MAIN } from '../cluster/layout/installation.js';
import { readSettingsFile } from '../cluster/layout/settings.js';
import { type PlanOptions, planUp } from '../cluster/start/plan-up.js';
import { invalidError } from '../common/operation-error.js';
import { agentUnit } from './machine-files.js';
import { declaredDirectories, withMountOrder } from './mount-order.js';

/** systemd expands `%` in every setting, and `$` in commands. */
const plain = (text: string): string => text.replaceAll('%', '%%');
const quoted = (text: string): string => `"${plain(text).replace(/["\\]/g, '\\$&')}"`;
const commandLine = (words: readonly string[]): string => words.map((word) => quoted(word).replaceAll('$', () => '$$')).join(' ');

export async function userUnit(
  file: string,
  options: Pick<PlanOptions, 'data' | 'host'> & { readonly system?: boolean },
): Promise<string> {
  const declared = await readSettingsFile(file, 'no unit was written');
  const { dataDir } = planUp(declared, options);
  const reknit = [process.execPath, MAIN];
  const host = options.host === undefined ? [] : ['--host', options.host];
  const start = [
    `WorkingDirectory=${plain(process.cwd())}`,
    // A user's systemd has a short PATH, without the directories of nvm and the like.
    ...(process.env.PATH === undefined ? [] : [`Environment=${quoted(`PATH=${process.env.PATH}`)}`]),
    `ExecStart=${commandLine([...reknit, 'up', '-f', resolve(file), '--data', dataDir, ...host])}`,
  ];
  requireOneLineEach(start);
  const isOfSystem = options.system === true;
  const stop = commandLine([...reknit, 'down', '--data', dataDir]);
  const unit = agentUnit()
    .replace(/^#.*/, '# The agent with everything that it runs. "reknit unit" has written this file.')
    .replace(/^(#.*\n)?(RequiresMountsFor|Environment)=.*\n/gm, '')
    .replace(/^(#.*\n)?(Wants|After)=.*\n/gm, (line) => (isOfSystem ? line : ''))
    .replace(/^ExecStart=.*/m, () => start.join('\n'))
    .replace(/^ExecStop=.*/m, () => `ExecStop=/bin/sh -c 'test -z "$$MAINPID" || exec "$$@"' sh ${stop}`)
    .replace('multi-user.target', isOfSystem ? 'multi-user.target' : 'default.target');
  return withMountOrder(unit, [dataDir, ...declaredDirectories(declared)]);
}

function requireOneLineEach(lines: readonly string[]): void {
  if (lines.some((line) => /[\r\n]|\\$/.test(line)))
    throw invalidError('a path has a line break, or ends with a backslash', 'a unit cannot name it, so rename it');
}

export const WATCH_UNIT_MARK = '"reknit unit --watch" has written this file.';

/** It is private, unlike the unit. */
export const watchEnvironmentPath = (dataDir: string): string => join(resolve(dataDir), 'environment');

export interface WatchUnitOptions {
  readonly data?: string | undefined;
  readonly dashboardPort?: number | undefined;
  readonly metricsPort?: number | undefined;
}

/** A system unit for `reknit watch`. No command stays beside the agent, which would take half as much memory again. */
export function watchUnit({ data = ROOT_WATCH_DIRECTORY, dashboardPort, metricsPort }: WatchUnitOptions = {}): string {
  const ports = Object.entries({ dashboard: dashboardPort, metrics: metricsPort }).flatMap(([name, port]) =>
    port === undefined ? [] : `--${name}-port=${port}`,
  );
  const command = (...words: string[]): string => commandLine([process.execPath, MAIN, ...words, '--data', resolve(data)]);
  const { DOCKER_HOST } = process.env;
  const lines = [
    `# Watches the units and containers of this machine. ${WATCH_UNIT_MARK}`,
    '[Unit]',
    'Description=Reknit: the watch over units and containers',
    'After=network.target docker.service',
    `RequiresMountsFor=${quoted(resolve(data))}`,
    '',
    '[Service]',
    '# A shell beside the agent replaces it if it dies or hangs.',
    'Type=forking',
    'GuessMainPID=no',
    ...(DOCKER_HOST ? [`Environment=${quoted(`DOCKER_HOST=${DOCKER_HOST}`)}`] : []),
    `EnvironmentFile=-${plain(watchEnvironmentPath(data))}`,
    `ExecStart=${command('watch', '--detach', '--take-over', ...ports)}`,
    `ExecStop=${command('down', '--fail-if-lost')}`,
    '# The start waits for the programs that a file has added, each within its own limit. One that fails does not end the watch.',
    'TimeoutStartSec=infinity',
    'TimeoutStopSec=2min',
    'OOMPolicy=continue',
    'Restart=on-failure',
    'RestartSec=10s',
    'RestartPreventExitStatus=2',
    'LimitNOFILE=65536',
    'SyslogIdentifier=reknit',
    '',
    '[Install]',
    'WantedBy=multi-user.target',
  ];
  requireOneLineEach(lines);
  return `${lines.join('\n')}\n`;
}
