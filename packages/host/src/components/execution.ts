// Reads how the processes of a component are executed: `user:`, `group:`, `envFile:` and `limits:`.
import { resolve } from 'node:path';
import type { Limits, ProcessOptions } from '@reknit/drivers';
import { type Scope, template, templateOf } from './templates.js';
import { parseBytes } from './units.js';
import type { Field, Fields } from './yaml-reader.js';

/** Hardly a program starts with less, and `memory: 512` has lost its unit. */
const MEMORY_BYTES_MIN = 4 * 1000 * 1000;
/** The kernel's smallest quota is a hundredth of its period. */
const CPU_MIN = 0.01;
const CPU_MAX = 1024;
/** The marker descriptor of an instance is number 29. */
const FILES_MIN = 32;
/** The kernel's own maximum. */
const FILES_MAX = 1_073_741_816;
/** Node.js passes ids on as signed 32-bit numbers. */
const ID_MAX = 2 ** 31 - 1;

export function readExecution(fields: Fields, scope: Scope): Pick<ProcessOptions, 'user' | 'group' | 'envFiles' | 'limits'> {
  const user = readAccount(fields.get('user'), 'the name or number of a user; a group goes into  group:', scope);
  const group = readAccount(fields.get('group'), 'the name or number of a group', scope);
  const envFiles = readEnvFiles(fields.get('envFile'), scope);
  const limits = readLimits(fields.get('limits'));
  return {
    ...(user === undefined ? {} : { user }),
    ...(group === undefined ? {} : { group }),
    ...(envFiles.length === 0 ? {} : { envFiles }),
    ...(Object.keys(limits).length === 0 ? {} : { limits }),
  };
}

function readAccount(field: Field, expected: string, scope: Scope): string | undefined {
  const isRight = (text: string): boolean => (/^\d+$/.test(text) ? Number(text) <= ID_MAX : /^[^\s:,-][^\s:,]*$/.test(text));
  return templateOf(field, { expected, isRight }, scope);
}

function readEnvFiles(field: Field, scope: Scope): readonly string[] {
  return (field.isList ? field.list('a list') : [field]).flatMap((item) => {
    const path = template(item, 'the path of a file with NAME=value lines, or a list of them', scope);
    return path === undefined ? [] : [resolve(scope.directory, path)];
  });
}

function readLimits(field: Field): Limits {
  const fields = field.fields('a map such as { memory: 512MB, cpu: 0.5, files: 4096 }');
  if (fields === undefined) return {};
  const memoryBytes = readMemory(fields.get('memory'));
  const cpu = readCpu(fields.get('cpu'));
  const files = fields.get('files').whole(FILES_MIN, FILES_MAX);
  fields.close();
  return {
    ...(memoryBytes === undefined ? {} : { memoryBytes }),
    ...(cpu === undefined ? {} : { cpu }),
    ...(files === undefined ? {} : { files }),
  };
}

function readMemory(field: Field): number | undefined {
  if (!field.isPresent) return undefined;
  const bytes = parseBytes(field.source ?? '') ?? 0;
  return bytes >= MEMORY_BYTES_MIN && Number.isSafeInteger(bytes) ? bytes : field.wrong('a size of 4MB or more, such as 512MB');
}

/** Accepts the spellings of Docker (0.5), systemd (50%) and Kubernetes (500m). */
function readCpu(field: Field): number | undefined {
  if (!field.isPresent) return undefined;
  const [, amount, unit] = /^(\d{1,9}(?:\.\d{1,9})?|\.\d{1,9})\s*(%|m)?$/.exec(field.source ?? '') ?? [];
  const cpu = Number(amount) / (unit === '%' ? 100 : unit === 'm' ? 1000 : 1);
  if (cpu >= CPU_MIN && cpu <= CPU_MAX) return cpu;
  return field.wrong(`from ${CPU_MIN} to ${CPU_MAX} processors; 0.5, 50% and 500m are half of one`);
}
