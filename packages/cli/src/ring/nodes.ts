// Parses the nodes on the command line of `reknit ring`, and turns the library's errors into usage errors.
import { writeFileSync } from 'node:fs';
import { type ConsistentHash, createHash, type HashKind, type HashNode, HashRingError } from '@reknit/hashring';
import { invalidError, OperationError, systemReason } from '@reknit/operations/common';

const NODES_MAX = 10_000;

export function parseNodes(flag: string, text: string): readonly HashNode[] {
  if (/^\d+$/.test(text)) return numberedNodes(flag, Number(text));
  return listOf(text).map((word) => {
    const { id, weight, path } = /^(?<id>[^*@]+)(?:\*(?<weight>[^@]*))?(?:@(?<path>.*))?$/.exec(word)?.groups ?? {};
    if (id === undefined) throw invalidError(`${flag} has ${JSON.stringify(word)}`, 'write ID, ID*WEIGHT or ID@ZONE/RACK');
    return { id, weight: weight === undefined ? 1 : Number(weight), domain: path?.split('/') ?? [], seat: id };
  });
}

export const listOf = (text: string | undefined): readonly string[] =>
  (text ?? '')
    .split(',')
    .map((word) => word.trim())
    .filter((word) => word !== '');

function numberedNodes(flag: string, count: number): readonly HashNode[] {
  if (count < 1 || count > NODES_MAX) throw invalidError(`${flag} is ${count}`, `use a number from 1 to ${NODES_MAX}, or a list`);
  return Array.from({ length: count }, (_, at) => ({ id: `node-${at + 1}`, weight: 1, domain: [], seat: `node-${at + 1}` }));
}

export const hashOf = (kind: HashKind, nodes: readonly HashNode[], virtualNodes: number | undefined): ConsistentHash =>
  createHash({ kind, version: 1, nodes, ...(virtualNodes === undefined ? {} : { virtualNodes }) });

export function parseEpsilon(text: string): number {
  const epsilon = Number(text);
  if (text.trim() !== '' && Number.isFinite(epsilon) && epsilon >= 0) return epsilon;
  throw invalidError(`--bounded is ${JSON.stringify(text)}`, 'use a number from 0, for example 0.05');
}

export const sampleKeys = (count: number): readonly string[] => Array.from({ length: count }, (_, at) => `key-${at}`);

/** The library's input comes from the command line, so its refusals are usage errors. */
export function asUsageError<Result>(action: () => Result): Result {
  try {
    return action();
  } catch (error) {
    if (!(error instanceof HashRingError)) throw error;
    const [cause, ...cure] = error.message.split('; ');
    throw new OperationError(cause!, cure.length > 0 ? cure.join('; ') : 'see  reknit ring --help', 'invalid', { cause: error });
  }
}

export function writeText(path: string, text: string): void {
  try {
    writeFileSync(path, text);
  } catch (cause) {
    throw new OperationError(`cannot write ${path}: ${systemReason(cause)}`, 'choose another file', 'failed', { cause });
  }
}
