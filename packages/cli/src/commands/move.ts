// `reknit import` and `reknit export`: runs a move, or asks the running one to switch over.

import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { type MoveError, type MoveResult, moveCluster, type SwitchRequest } from '@reknit/backup';
import { invalidError, OperationError, systemReason } from '@reknit/operations/common';
import { describeLeftOut, requireOnlyDefault } from '@reknit/operations/keyspaces';
import { createNodeClock, replaceNodeFile } from '@reknit/runtime/node';
import { CliError } from '../cli-error.js';
import { EXIT } from '../exit-codes.js';
import { connect, type Direction, type MoveFlags, namedCluster, otherSide, ownSide, withFlagNames } from '../move/flags.js';
import { MoveOutput } from '../move/output.js';
import { type Answer, WorkDirectory } from '../move/requests.js';
import { refuseSharedEndpoint, targetOf } from '../move/targets.js';
import { untilStopped } from '../stop-signal.js';

const QUIET_MS = 3000;
const WAIT_MS = 3_600_000;

const PREFIXES = { import: { source: 'from-', target: '' }, export: { source: '', target: 'to-' } } as const;

export async function move(direction: Direction, flags: MoveFlags): Promise<number> {
  const directory = new WorkDirectory(resolve(flags.workDir ?? `reknit-${direction}`));
  const switchCommand = `reknit ${direction} --switch-over${flags.workDir === undefined ? '' : ` --work-dir ${flags.workDir}`}`;
  const output = new MoveOutput(flags.json === true ? 'json' : 'text', switchCommand);
  const isRunning = existsSync(directory.path) && !directory.lock();
  if (isRunning && flags.switchOver !== true)
    throw invalidError(`a move is running in ${directory.path}`, `end it with  ${switchCommand} , or choose another --work-dir`);
  if (isRunning) output.show({ event: 'switching' });
  const answer = isRunning
    ? await directory.requestSwitchOver(flags.quietFor ?? QUIET_MS)
    : await run(direction, flags, directory, output);
  output.terminal.endProgress();
  if (!('result' in answer)) throw new CliError(answer.problem, answer.cure, answer.exitCode);
  output.show({ event: 'done', ...answer.result });
  return EXIT.ok;
}

async function run(direction: Direction, flags: MoveFlags, directory: WorkDirectory, output: MoveOutput): Promise<Answer> {
  const isNew = !existsSync(directory.path);
  const stopping = new AbortController();
  const answer = await runMove({ direction, flags, directory, output, isNew, stopping }).then(
    (result): Answer => ({ result }),
    (error: unknown): Answer => {
      output.terminal.endProgress();
      if (!stopping.signal.aborted) return explained(error, direction);
      const cure = 'run it again to continue, if possible before leases expire at the target';
      return { problem: 'the move was interrupted before a switch-over', cure, exitCode: EXIT.failed };
    },
  );
  try {
    directory.answer(answer);
  } catch {
    // The directory was never made, or its disk is full. A command that waits there sees that the move has ended.
  }
  return answer;
}

interface Run {
  readonly direction: Direction;
  readonly flags: MoveFlags;
  readonly directory: WorkDirectory;
  readonly output: MoveOutput;
  /** A new directory is made only once the flags have been checked. */
  readonly isNew: boolean;
  readonly stopping: AbortController;
}

async function runMove({ direction, flags, directory, output, isNew, stopping }: Run): Promise<MoveResult> {
  const from = direction === 'import' ? otherSide('from', flags) : undefined;
  const target = await targetOf(direction, flags, directory.path, output.terminal);
  const sourceConnection = from ?? ownSide(namedCluster(flags), flags);
  refuseSharedEndpoint(sourceConnection.endpoints, target.endpoints);
  await using source = connect(sourceConnection);
  void untilStopped(() => 'run it again to continue').ended.then(() => stopping.abort());
  if (direction === 'export' && flags.onlyDefault !== true)
    await requireOnlyDefault(source, 'the target', 'copy their keys into default first');
  if (isNew && !directory.lock()) throw invalidError(`a move is running in ${directory.path}`, 'choose another --work-dir');
  const result = await moveCluster({
    clock: createNodeClock(),
    replaceFile: replaceNodeFile,
    source,
    connectTarget() {
      const connection = target.connection();
      return connection && { client: connect(connection), endpoints: connection.endpoints, user: connection.auth?.user };
    },
    async startTarget(file) {
      output.show({ event: 'start-target', steps: await target.prepare(file) });
    },
    directory: directory.path,
    waitMs: flags.wait ?? WAIT_MS,
    takeSwitchRequest: () => (flags.switchOver === true ? ownRequest(flags) : requestIn(directory, output)),
    report: (event) =>
      output.show(
        event.event === 'waiting' ? { ...event, cause: withFlagNames(event.cause, PREFIXES[direction].target) } : event,
      ),
    signal: stopping.signal,
  });
  const leftOut = await describeLeftOut(source, 'the target');
  return leftOut === undefined ? result : { ...result, warnings: [...result.warnings, leftOut] };
}

const ownRequest = (flags: MoveFlags): SwitchRequest => ({
  quietMs: flags.quietFor ?? QUIET_MS,
  refuse(reason) {
    throw reason;
  },
});

function requestIn(directory: WorkDirectory, output: MoveOutput): SwitchRequest | undefined {
  const quietMs = directory.takeRequest();
  if (quietMs === undefined) return undefined;
  return {
    quietMs,
    refuse({ problem, cure }) {
      directory.answer({ problem, cure, exitCode: EXIT.failed });
      output.show({ event: 'refused', message: problem });
    },
  };
}

/** Errors are recognised by their names, because each bundle has its own copy of a class. Any other error is thrown again. */
function explained(error: unknown, direction: Direction): Answer {
  if (error instanceof OperationError || error instanceof CliError || !(error instanceof Error)) throw error;
  if (error.name === 'MoveError') {
    const { fault, problem, cure, side = 'target' } = error as MoveError;
    const exitCode = fault === 'unreachable' ? EXIT.unreachable : fault === 'bad-directory' ? EXIT.usage : EXIT.failed;
    const prefix = PREFIXES[direction][side];
    return { problem: withFlagNames(problem, prefix), cure, exitCode };
  }
  if (error.name === 'SnapshotFileError') return { problem: error.message, cure: 'run this again', exitCode: EXIT.failed };
  if (!('syscall' in error)) throw error;
  return {
    problem: `cannot write the move's files: ${systemReason(error)}`,
    cure: 'check the disk, and run this again',
    exitCode: EXIT.failed,
  };
}
