// The machine that grows into a fleet records how far `reknit grow` is, in the fleet's data directory. Every command reads it there.
//
// Its former data directory gets a mark too. Its file may come back with the next checkout or copy of the project, and it would then serve
// its databases beside the fleet's primaries. The mark holds the command line until the growth is finished, and is empty afterwards.
import { existsSync } from 'node:fs';
import { posix } from 'node:path';
import { readJson } from '@reknit/base';
import * as v from 'valibot';
import { textOf } from '../../common/files.js';
import { invalidError } from '../../common/operation-error.js';

/** How the machine's own agent was started. Its programs have inherited that. */
const LAUNCH = v.object({
  /** Node.js and the script of its installation. */
  words: v.array(v.string()),
  env: v.record(v.string(), v.string()),
  umask: v.string(),
  /** The unit of systemd whose main process is its `reknit up`. */
  unit: v.optional(v.object({ name: v.string(), isOfUser: v.boolean() })),
});
export type Launch = v.InferOutput<typeof LAUNCH>;

export const GROWTH_RECORD = v.object({
  /**
   * The machine itself leads from `taking-over` to `copying`, or through `going-back` to `given-back`. The operator's command then adds
   * the replicas and records `grown`, or removes the record.
   */
  stage: v.picklist(['taking-over', 'copying', 'grown', 'going-back', 'given-back']),
  host: v.string(),
  /** The file of the single machine, its text, and its data directory. */
  path: v.string(),
  originText: v.string(),
  dataDir: v.string(),
  /** The command line, as the operator repeats it. */
  command: v.string(),
  configDir: v.string(),
  /** The fleet's file, with the replicas. */
  text: v.string(),
  /** It is present for as long as a failure would start the single machine again. */
  launch: v.optional(LAUNCH),
  /** No other host has been given a component, so the machine can go back without them. It ends before the replicas are deployed. */
  isAlone: v.optional(v.boolean()),
  /** Why the takeover has failed. It is absent after `--undo`. */
  failure: v.optional(v.string()),
  /** The single machine ran when it got its deployment back. */
  isBack: v.optional(v.boolean()),
});
export type GrowthRecord = v.InferOutput<typeof GROWTH_RECORD>;
export type Stage = GrowthRecord['stage'];

export const growthRecordIn = (dataDir: string): string => posix.join(dataDir, 'growth.json');
export const grownMarkIn = (dataDir: string): string => posix.join(dataDir, 'grown');

export const readGrowthRecord = (dataDir: string): GrowthRecord | undefined =>
  readJson(GROWTH_RECORD, () => textOf(growthRecordIn(dataDir)));

export const isLedByMachine = (stage: Stage | undefined): boolean => stage === 'taking-over' || stage === 'going-back';

type Obstacle = readonly [cause: string, cure: string];

/** Returns undefined unless a growth is unfinished. */
export function whyUnfinished(record: GrowthRecord | undefined): Obstacle | undefined {
  if (record === undefined || record.stage === 'grown') return undefined;
  const { stage, host, path, command, failure, isAlone } = record;
  const origin = `${host}:${path}`;
  if (stage === 'taking-over') return [`the fleet is taking over ${origin}`, `follow and finish that with  ${command}`];
  if (stage === 'copying' && isAlone)
    return [
      `the fleet has taken over ${origin}, but runs it only on ${host} so far`,
      `finish it with  ${command} , or go back with  ${command} --undo`,
    ];
  if (stage === 'copying')
    return [
      `the fleet has taken over ${origin}, but the step that adds the replicas is unfinished`,
      `finish it with  ${command}`,
    ];
  const state = stage === 'going-back' ? `the fleet is giving ${origin} back` : `the fleet has given ${origin} back`;
  if (failure === undefined) return [state, `finish that with  ${command} --undo`];
  if (stage === 'going-back') return [`the takeover has failed (${failure}), and ${state}`, `follow that with  ${command}`];
  return [
    `the takeover of ${origin} has failed (${failure})`,
    `try again with  ${command} , or give it up with  ${command} --undo`,
  ];
}

function whyTakenOver(dataDir: string): Obstacle | undefined {
  const mark = grownMarkIn(dataDir);
  if (!existsSync(mark)) return undefined;
  const [command, gone] = [textOf(mark).trim(), `if that fleet is gone for good, remove ${mark}`];
  return command === ''
    ? [
        `a fleet has taken over the deployment of ${dataDir}, with its data`,
        `deploy with  reknit apply --fleet , or go back with  reknit grow --undo ; ${gone}`,
      ]
    : [
        `the deployment of ${dataDir} is in the middle of its move to or from a fleet`,
        `finish that with  ${command} , or go back with  ${command} --undo ; ${gone}`,
      ];
}

/** Returns what `status` and `up` say in the data directory of the fleet or of the single machine. */
export const noteOnGrowth = (dataDir: string): string | undefined =>
  (whyUnfinished(readGrowthRecord(dataDir)) ?? whyTakenOver(dataDir))?.join('; ');

/** @throws OperationError */
export function refuseGrown(dataDir: string): void {
  const obstacle = whyTakenOver(dataDir);
  if (obstacle !== undefined) throw invalidError(...obstacle);
}

/** @throws OperationError while the machine changes the fleet's declaration itself, or counts on the other hosts having none */
export function refuseDuringTakeover(dataDir: string): void {
  const record = readGrowthRecord(dataDir);
  if (isLedByMachine(record?.stage) || (record?.stage === 'copying' && record.isAlone))
    throw invalidError(...whyUnfinished(record)!);
}
