// Reads one entry of `components:`.

import { scryptSync } from 'node:crypto';
import { resolve } from 'node:path';
import { LOG_DEFAULTS, type OutputLog, type ProcessComponent, type StopSignal } from '@reknit/drivers';
import { readCommands } from './commands.js';
import { readDetect, readVerify } from './detect.js';
import { readExecution } from './execution.js';
import { type Fleet, readComponentHosts } from './fleet.js';
import { readPorts } from './ports.js';
import { readTexts, readWords } from './probes.js';
import { type DeclaredPolicy, readPolicy } from './recover.js';
import { type Scope, template } from './templates.js';
import { parseBytes } from './units.js';
import type { Field, Fields } from './yaml-reader.js';

/** The drivers that this version knows. */
const DRIVERS = ['process'] as const;
/** One machine is not expected to run more instances of one program. */
const INSTANCES_MAX = 100;
const SIGNALS: readonly StopSignal[] = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'];
const LOG_BYTES_MAX = 256 * 1024 * 1024;

export interface DeclaredComponent {
  readonly component: ProcessComponent;
  readonly field: Field;
  readonly policy: DeclaredPolicy;
}

export interface FileContext {
  /** The directory against which the file's relative paths are resolved. */
  readonly directory: string;
  /** This is undefined if there is only this machine. */
  readonly fleet: Fleet | undefined;
}

export function readComponent(name: string, field: Field, fileContext: FileContext): DeclaredComponent | undefined {
  if (!/^[a-z][a-z0-9-]{0,40}$/.test(name) || /-\d+$/.test(name))
    field.fail(
      `is no name: expected lower-case letters, digits and dashes, such as web or orders-db, without a number at its end`,
    );
  const fields = field.isPresent
    ? field.fields('a map with at least driver and command')
    : field.wrong('a map with at least driver and command');
  if (fields === undefined) return undefined;
  const driver = fields.get('driver').oneOf(DRIVERS);
  if (!fields.has('driver')) fields.get('driver').wrong(DRIVERS.join(', '));
  // The other fields belong to an unknown driver and cannot be checked.
  if (driver === undefined) return undefined;
  const declared = readProcess(name, fields, fileContext);
  fields.close();
  if (declared === undefined) return undefined;
  const { component } = declared;
  // Only the hosts of a fleet compare digests, and computing one is slow on purpose.
  if (fileContext.fleet === undefined || field.isInWrongFile) return { ...declared, field };
  const digest = digestOf(name, fields);
  return { ...declared, field, component: { ...component, policy: { ...component.policy, digest } } };
}

function readProcess(
  name: string,
  fields: Fields,
  { directory, fleet }: FileContext,
): Omit<DeclaredComponent, 'field'> | undefined {
  const instances = fields.get('instances').whole(1, INSTANCES_MAX) ?? 1;
  const ports = readPorts(fields.get('ports'), instances);
  const scope: Scope = { hasPorts: fields.has('ports'), directory };
  const command = readWords(fields.get('command'), scope);
  if (!fields.get('command').isPresent) fields.get('command').wrong('the program to run, such as node server.js');
  const cwd = template(fields.get('cwd'), 'a directory', scope) ?? '.';
  const env = readTexts(fields.get('env'), 'a map of variables', scope);
  const execution = readExecution(fields, scope);
  const commands = readCommands(fields, scope);
  const restart = readRestart(fields);
  const start = readStart(fields.get('start'));
  const state = fields.get('state').oneOf(['volatile']);
  const stop = readStop(fields.get('stop'));
  const log = readLog(fields.get('log'), scope, directory);
  const config = readFiles(fields.get('config'), directory);
  const detect = readDetect(fields.get('detect'), scope);
  const hosts = readComponentHosts(fields.get('hosts'), fleet);
  const whenCutOff = readWhenCutOff(fields.get('whenCutOff'), hosts);
  const { dependencies, runs, ...policy } = readPolicy(fields.get('recover'), {
    ...scope,
    canReload: fields.get('reload').isPresent,
    component: name,
    instances,
    placesToMoveTo: Math.max(0, ports.length - instances) + Math.max(0, hosts.length - 1),
  });
  const verify = readVerify(fields.get('verify'), scope);
  if (command === undefined) return undefined;
  const soak = verify.soakMs === undefined ? {} : { soakMs: verify.soakMs };
  const where = hosts.length === 0 ? {} : { hosts, whenCutOff };
  return {
    policy: { ...policy, dependencies, runs },
    component: {
      driver: 'process',
      name,
      instances,
      command,
      cwd: resolve(directory, cwd),
      env,
      ports,
      stop,
      log,
      config,
      detect: detect.map((spec) => withPath(spec, directory)),
      verify,
      ...execution,
      ...commands,
      ...(runs.length === 0 ? {} : { runs }),
      policy: { ...policy, ...soak, ...start, ...restart, ...(state === undefined ? {} : { state }), ...where },
    },
  };
}

function readRestart(fields: Fields): Pick<ProcessComponent['policy'], 'restart' | 'oneShot'> {
  const field = fields.get('restart');
  // `no` is the word of systemd and Compose.
  const restart = /^(?:no|false)$/i.test(field.source ?? '') ? 'never' : field.oneOf(['always', 'on-failure', 'never']);
  const oneShot = fields.get('oneShot').flag();
  if (oneShot === true && restart === 'always')
    field.fail('is "always", so this one-shot job would never be finished: expected on-failure or never');
  return { ...(restart === undefined ? {} : { restart }), ...(oneShot === true ? { oneShot } : {}) };
}

function readWhenCutOff(field: Field, hosts: readonly string[]): 'stop' | 'run' {
  if (field.isPresent && hosts.length === 0) field.fail('is about hosts, but the file has no  fleet:');
  return field.oneOf(['stop', 'run']) ?? 'stop';
}

/** Relative paths are resolved against the file's directory. */
function withPath(spec: ProcessComponent['detect'][number], directory: string): ProcessComponent['detect'][number] {
  if (spec.kind === 'disk') return { ...spec, path: resolve(directory, spec.path) };
  if (spec.kind === 'log' && spec.source.kind === 'file')
    return { ...spec, source: { kind: 'file', path: resolve(directory, spec.source.path) } };
  return spec;
}

function readFiles(field: Field, directory: string): readonly string[] {
  const items = field.isList ? field.list('a list') : [field];
  return items.flatMap((item) => {
    const path = item.text('the path of a file that it reads, or a list of them');
    return path === undefined ? [] : [resolve(directory, path)];
  });
}

function readStart(field: Field): Pick<ProcessComponent['policy'], 'startWithinMs'> {
  if (!field.isPresent) return {};
  const fields = field.fields('a map such as { within: 90s }');
  const startWithinMs = fields?.get('within').duration({ minMs: 100 });
  fields?.close();
  return startWithinMs === undefined ? {} : { startWithinMs };
}

function readStop(field: Field): ProcessComponent['stop'] {
  if (!field.isMap) return { signal: readSignal(field) };
  const fields = field.fields('a map');
  const signal = readSignal(fields?.get('signal'));
  const graceMs = fields?.get('grace').duration({ minMs: 0 });
  fields?.close();
  return { signal, ...(graceMs === undefined ? {} : { graceMs }) };
}

/** `TERM` is `SIGTERM`, as for kill(1). */
function readSignal(field: Field | undefined): StopSignal {
  const prefixed = `SIG${field?.source?.toUpperCase()}`;
  return SIGNALS.find((signal) => signal === prefixed) ?? field?.oneOf(SIGNALS) ?? 'SIGTERM';
}

function readLog(field: Field, scope: Scope, directory: string): OutputLog {
  if (!field.isMap) {
    const file = template(field, 'the path of a file', scope);
    if (/^(?:off|no|none|stdout|stderr)$/i.test(file ?? ''))
      field.warn(`names a file called "${file}": write /dev/null for no log, or ./${file} for that file`);
    return { ...LOG_DEFAULTS, ...(file === undefined ? {} : { file: resolve(directory, file) }) };
  }
  const fields = field.fields('a map');
  if (fields === undefined) return LOG_DEFAULTS;
  const file = template(fields.get('file'), 'the path of a file', scope);
  const bytesMax = readSize(fields.get('maxSize')) ?? LOG_DEFAULTS.bytesMax;
  const keep = fields.get('keep').whole(0, 100) ?? LOG_DEFAULTS.keep;
  fields.close();
  return { bytesMax, keep, ...(file === undefined ? {} : { file: resolve(directory, file) }) };
}

function readSize(field: Field): number | undefined {
  if (!field.isPresent) return undefined;
  const bytes = parseBytes(field.source ?? '');
  if (bytes !== undefined && bytes >= 1024 && bytes <= LOG_BYTES_MAX) return bytes;
  return field.wrong('a size from 1KiB to 256MiB, such as 10MB');
}

// The digest by which the hosts of a fleet tell whether they declare a component alike. It is taken from what the file says, before
// paths are resolved and defaults filled in, so it depends neither on where the file lies nor on the version of Reknit.
//
// It is computed with scrypt. The digest goes into the store, and a fast hash would let a reader try passwords against it.

const DIGEST_BYTES = 8;
/** These parameters cost 16 MiB and about 50 ms for each component, and so for each guess. */
const COST = { N: 2 ** 14, r: 8, p: 1 };

/** The number of instances does not count, so a component that is scaled keeps its digest. */
function digestOf(name: string, fields: Fields): string {
  const names = fields.names.filter((each) => each !== 'instances').toSorted();
  const declaration = JSON.stringify(names.map((each) => [each, fields.get(each).plain()]));
  return scryptSync(declaration, `reknit component ${name}`, DIGEST_BYTES, COST).toString('hex');
}
