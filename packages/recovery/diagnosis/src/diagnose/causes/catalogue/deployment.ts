// Causes in what was deployed: something is missing, is set wrongly, or does not fit this host.
import { type Message, say } from '@reknit/base/codes';
import { PROMPT_MS, SETTLING_MS } from '@reknit/model';
import { calleeOf } from '../callees.js';
import {
  anyOf,
  blameProcess,
  type CauseEntry,
  captured,
  confirmedIf,
  describeProcess,
  type Finding,
  isFatal,
  pathsOf,
  says,
  system,
} from '../cause-entry.js';
import type { CauseFacts, LoggedError } from '../facts.js';
import { SERVER_ERROR } from '../log/lines.js';
import { pathsIn, portsIn } from '../log/mentions.js';
import { messageIn } from '../log/prefixes.js';
import { serverAnswerIn } from '../log/server-answers.js';

const missing = (kind: 'library' | 'module' | 'program' | 'interpreter' | 'file', name: string | undefined): Message =>
  name === undefined ? say(`cause.missing-${kind}.unnamed`) : say(`cause.missing-${kind}`, { name });

const takenPort = ({ port, holder }: CauseFacts['takenPorts'][number], support: Finding['support']): Finding => ({
  summary:
    holder === undefined
      ? say('cause.port-in-use.unknown-holder', { port })
      : say('cause.port-in-use', { port, holder: describeProcess(holder) }),
  support,
  blamed: blameProcess(holder),
  evidence: [system(say('evidence.foreign-socket', { port }))],
  nextStep: say('fix.port-in-use.known', { port }),
});

export const portInUse: CauseEntry = {
  name: 'port-in-use',
  precedence: 110,
  location: 'host',
  afterChange: 'abrupt',
  meaning: "Another process listens on the program's port.",
  confirmedBy: 'the listening socket belongs to another process',
  clue: /\bEADDRINUSE\b|(?:address|port(?: \d+)?|connection) (?:is |was )?(?:already )?in use/i,
  fromError(error, facts) {
    const named = portsIn(error);
    const taken = facts.takenPorts.find(({ port, isOwn }) => (named.length > 0 ? named.includes(port) : isOwn));
    if (facts.state !== 'exited' && facts.state !== 'starting') return undefined;
    if (taken !== undefined) return takenPort(taken, confirmedIf(taken.isOwn || isFatal(error, facts)));
    const socket = pathsOf(error, facts).find(({ isInUse }) => isInUse);
    if (socket !== undefined)
      return {
        summary: say('cause.port-in-use.socket', { path: socket.path }),
        support: 'said',
        nextStep: say('fix.port-in-use.socket'),
      };
    return {
      summary: named[0] === undefined ? say('cause.port-in-use.unnamed') : say('cause.port-in-use.at-start', { port: named[0] }),
      support: 'guessed',
    };
  },
  fromState({ takenPorts, state, failedAtStart, errors }) {
    // A program that has served, or that gives another reason, did not exit because of the port.
    if (!failedAtStart || errors.some(({ severity }) => severity !== 'remark')) return undefined;
    // The port of a container is always held by another process.
    const taken = state === 'exited' ? takenPorts.find(({ isOwn }) => isOwn) : undefined;
    return taken && takenPort(taken, 'guessed');
  },
  texts: {
    'cause.port-in-use': 'port {port} is in use by {holder}',
    'cause.port-in-use.at-start': 'port {port} was in use when it started',
    'cause.port-in-use.socket': 'another process listens on the socket {path}',
    'cause.port-in-use.unknown-holder': 'port {port} is in use by another process',
    'cause.port-in-use.unnamed': 'its port was in use when it started',
    'fix.port-in-use': 'declare another port, or find out which process has this one with  ss -ltnp',
    'fix.port-in-use.known':
      'declare another port, or find out why that process has this one; to see it, run  ss -ltnp sport = :{port}',
    'fix.port-in-use.socket': 'give it another path, or find out which process has this one with  ss -lxp',
  },
};

export const earlyExit: CauseEntry = {
  name: 'early-exit',
  precedence: 450,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'The program is declared as a service, but exits with code 0 before it has served.',
  fromState: ({ exit, isService, failedAtStart }) =>
    exit?.code === 0 && isService && failedAtStart ? { summary: say('cause.early-exit'), support: 'guessed' } : undefined,
  texts: {
    'cause.early-exit': 'it finishes at its start, but is declared to keep running',
    'fix.early-exit': 'make it keep running; if it is meant to end, declare  oneShot: true  or  restart: on-failure',
  },
};

export const missingLibrary: CauseEntry = {
  name: 'missing-library',
  precedence: 120,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'A shared library is missing, or has the wrong version.',
  confirmedBy: 'the loader has ended it with exit code 127',
  clue: /loading shared librar|cannot open shared object|UnsatisfiedLinkError|undefined symbol|version .[A-Z]{1,12}_[\d.]{1,12}. not found/i,
  fromError: (error, { exit }) => ({
    summary: missing('library', captured(error, /[ /"]([\w+.-]{1,80}\.so[.\d]{0,12})|no (\S+) in java/)),
    support: confirmedIf(exit?.code === 127),
  }),
  texts: {
    'cause.missing-library': 'the shared library {name} is missing or does not fit',
    'cause.missing-library.unnamed': 'a shared library that it needs is missing or does not fit',
    'fix.missing-library': 'install the library, or correct LD_LIBRARY_PATH;  ldd  lists what a program needs',
  },
};

const MODULE = anyOf(
  /cannot find (?:module|package) ['"]([^'"]+)|no module named '?([\w.]+)|cannot import name '\w+' from '([\w.]+)/,
  /(?:ClassNotFoundException:|NoClassDefFoundError:|find or load main class) (?!could)([\w./$]+)|cannot load such file -- (\S+)|can't locate (\S+) in @INC/,
);

export const missingModule: CauseEntry = {
  name: 'missing-module',
  precedence: 140,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: 'A module, package or class cannot be loaded.',
  clue: anyOf(MODULE, /MODULE_NOT_FOUND|PACKAGE_PATH_NOT_EXPORTED/),
  fromError(error) {
    const [name, member] = [captured(error, MODULE), captured(error, /cannot import name '(\w+)'/)];
    const summary = name && member ? say('cause.missing-module.export', { name, member }) : missing('module', name);
    return { summary, support: 'said' };
  },
  texts: {
    'cause.missing-module': 'the module {name} is missing',
    'cause.missing-module.export': 'the module {name} lacks {member}, so it may be of another version',
    'cause.missing-module.unnamed': 'a module that it needs is missing',
    'fix.missing-module': "install the program's dependencies, or deploy it again",
  },
};

const PROGRAM = anyOf(
  /: ([^\s:]{1,200}): (?:command not found|bad interpreter|cannot execute: required)|\d: (?:exec: )?([^\s:]{1,200}): not found$|\benv: ['‘]?([^\s:'’]+)['’]?: no such/,
  /spawn(?:Sync)? (\S+) ENOENT|exec: "([^"]+)": executable file not found|cannot run program "([^"]+)".{0,200}error=2|fork\/exec (\S+): no such/,
  /failed to execute (\S+): no such/,
);

const programIn = (error: LoggedError): string | undefined => (error.isFromSpawn ? pathsIn(error)[0] : captured(error, PROGRAM));

export const missingProgram: CauseEntry = {
  name: 'missing-program',
  precedence: 150,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: 'The command, its interpreter, or a program that it runs is not installed.',
  confirmedBy: 'Reknit does not find it either, or the exit code is 127',
  clue: anyOf(PROGRAM, /no such file/),
  fromError(error, { exit }) {
    const name = programIn(error);
    if (name === undefined) return undefined;
    return {
      summary: missing(says(error, /interpreter|\benv: /) ? 'interpreter' : 'program', name),
      support: confirmedIf(error.source === 'system' || exit?.code === 127),
    };
  },
  fromState: ({ exit }) => (exit?.code === 127 ? { summary: missing('program', undefined), support: 'guessed' } : undefined),
  texts: {
    'cause.missing-program': 'the program {name} is missing',
    'cause.missing-program.unnamed': 'a program that it needs is missing',
    'fix.missing-program': 'install it, or correct PATH, the command or the first line of the script',
  },
};

export const wrongRuntime: CauseEntry = {
  name: 'wrong-runtime',
  precedence: 130,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'The program was built for another processor, runtime or version of a library.',
  clue: /exec format error|\bENOEXEC\b|UnsupportedClassVersion|NoSuchMethodError|NODE_MODULE_VERSION|wrong ELF class|invalid ELF header/i,
  fromError: () => ({ summary: say('cause.wrong-runtime'), support: 'said' }),
  texts: {
    'cause.wrong-runtime': 'it was built for another platform or version of its runtime',
    'fix.wrong-runtime': 'build it for this host, or install the version that it needs',
  },
};

/** Returns the words of an error that look like names of environment variables. */
export const variablesIn = ({ lines }: Pick<LoggedError, 'lines'>): readonly string[] =>
  lines
    .flatMap((line) => line.match(/\b[A-Z][A-Z\d_]{2,60}\b/g) ?? [])
    .filter((word) => !/^(?:ERR|ERR_\w+|ERROR|FATAL|CRITICAL|SEVERE|PANIC|WARN|WARNING|INFO|UTC|NOAUTH)$/.test(word));

export const missingVariable: CauseEntry = {
  name: 'missing-variable',
  precedence: 300,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'An environment variable that the program needs is not set.',
  confirmedBy: 'it exits with an error about an environment variable that is not set',
  clue: /KeyError|key not found|unbound variable|\b(?:not (?:set|defined|provided)|unset|undefined|missing|required|must be (?:set|defined|provided)|is empty)\b|resolve placeholder|getenv/i,
  fromError(error, facts) {
    const isExplicit = says(error, /\benv\b|environ|getenv|unbound variable|parameter (?:null or )?not set/i);
    const named = variablesIn({ lines: error.lines.filter((line) => missingVariable.clue!.test(line)) });
    const name = named.find(
      (word) => (isExplicit || word.includes('_') || says(error, /KeyError|\bset\b/)) && !facts.setVariables.includes(word),
    );
    if (says(error, /ReferenceError|NameError/)) return undefined;
    if (name === undefined)
      return says(error, /getenv.{0,30}null/) ? { summary: say('cause.missing-variable.unnamed'), support: 'said' } : undefined;
    return {
      summary: say('cause.missing-variable', { name }),
      support: confirmedIf(isExplicit && isFatal(error, facts)),
      evidence: [system(say('evidence.no-variable', { name }))],
    };
  },
  texts: {
    'cause.missing-variable': 'the environment variable {name} is not set',
    'cause.missing-variable.unnamed': 'an environment variable that it needs is not set',
    'fix.missing-variable': 'set it under  env:  or in an  envFile:',
  },
};

/** A wrapper may have changed the directory, and an exited process no longer shows where it looked for a relative path. */
function relativeFileIn(error: LoggedError, facts: CauseFacts): string | undefined {
  const [name, ...others] = pathsIn(error);
  // A shell says the same of a program whose interpreter is missing.
  const isOwnFailure = error.source === 'log' && isFatal(error, facts) && facts.exit?.code !== 127;
  return isOwnFailure && others.length === 0 && !name?.startsWith('/') && says(error, /ENOENT|no ?such ?file/i)
    ? name
    : undefined;
}

export const missingFile: CauseEntry = {
  name: 'missing-file',
  precedence: 290,
  location: 'deployment',
  afterChange: 'abrupt',
  meaning: 'A file or directory that the program needs does not exist.',
  confirmedBy: 'it exits, or fails its probe, because of one of its own paths that does not exist',
  clue: /\bENOENT\b|no such file|NoSuchFile|(?:file|directory|path)\b.{0,200}(?:not found|does not exist|is not there|is missing)|" is not found|unable to (?:access jarfile|open database file)/i,
  fromError(error, facts) {
    const paths = pathsOf(error, facts);
    if (programIn(error) !== undefined || [missingLibrary, missingModule].some(({ clue }) => says(error, clue!)))
      return undefined;
    const file = paths.find(({ exists }) => !exists);
    // Any client can ask a web server for a file that does not exist.
    const isProbed = error.source === 'probe' || (error.request !== undefined && error.request === facts.probe?.path);
    if (error.request !== undefined && !isProbed) return undefined;
    const relative = relativeFileIn(error, facts);
    const path = /^404\b/.test(facts.probe?.detail ?? '') ? facts.probe?.path : undefined;
    // The probe itself may have caused a complaint that names no file.
    if (path !== undefined && paths.length === 0 && relative === undefined)
      return { summary: say('cause.missing-file.probed', { path }), nextStep: say('fix.missing-file.probed'), support: 'said' };
    const summary = missing('file', relative ?? file?.path);
    if (file === undefined) {
      const evidence = paths.map(({ path }) => system(say('evidence.file-exists', { path })));
      return paths.length > 0 && relative === undefined ? undefined : { summary, support: 'said', evidence };
    }
    return {
      summary,
      support: confirmedIf(file.isOwn && file.named.includes('/') && (error.source === 'probe' || isFatal(error, facts))),
      evidence: [system(say('evidence.no-file', { path: file.path }))],
    };
  },
  texts: {
    'cause.missing-file': 'the file or directory {name} is missing',
    'cause.missing-file.unnamed': 'a file or directory that it needs is missing',
    'cause.missing-file.probed': 'it answers 404 for the probed path {path}',
    'fix.missing-file': 'restore it, or correct the path',
    'fix.missing-file.probed': 'restore what it serves there, or correct the probe and run  reknit apply',
  },
};

const SETTING = anyOf(
  /(?:invalid|bad|malformed|unknown|unrecognized|unsupported|illegal|duplicate) (?:\w+ )?(?:config|setting|directive|option|keyword|flag|parameter|arguments)/,
  /(?:error|fail\w{0,3}|cannot|can't|unable|could not)\b.{0,40}\b(?:config|configuration|settings)\b|config(?:uration|parser)?[ .]?(?:file )?\w{0,24}(?:error|exception|invalid)/,
  /\.(?:conf|cfg|cnf|ini|toml|ya?ml|properties)\b["']?(?::|,? line:? )\d|flag provided but not defined|ImproperlyConfigured|cannot assign requested address|EADDRNOTAVAIL/,
  /\bline \d{1,6} (?:of|in) \S{1,300}\.(?:conf|cfg|cnf|ini|toml|ya?ml|properties)\b/,
  /configuration file \S{1,300} contains errors|could not load \S{1,300}\.conf\b|unknown variable '[\w-]{1,80}=/,
);
export const PARSING: RegExp = anyOf(
  /JSON(?:Decode|Parse|Syntax)|(?:in|of|valid|after) JSON|\byaml[.:]|YAML(?:Exception|Parse)|\btoml(?:lib|Decode|:)|SAXParse|invalid character '|cannot unmarshal/,
  /NumberFormatException|invalid literal for|strconv\.\w+: parsing|invalid (?:URL|port|value|duration)|ERR_SOCKET_BAD_PORT|validation ?error|\bpars(?:e|ing) ?error|^usage: /,
);
const CONFIG_FILE = /\.(?:conf|cfg|cnf|ini|toml|ya?ml|json|properties|xml|env)$/;

const fileNameOf = (path: string): string => path.slice(path.lastIndexOf('/') + 1);

/** Returns the names of the configuration files that an error mentions, without their folders. */
export const configFilesIn = (error: LoggedError): readonly string[] =>
  pathsIn(error)
    .filter((path) => CONFIG_FILE.test(path))
    .map(fileNameOf);

export const badConfiguration: CauseEntry = {
  name: 'bad-configuration',
  precedence: 320,
  location: 'deployment',
  afterChange: 'own',
  meaning: 'The program rejects a configuration file, a setting or an argument.',
  confirmedBy: 'it exits because of a configuration file that was just changed',
  clue: anyOf(SETTING, PARSING),
  fromState({ hasDaemonised }) {
    const nextStep = say('fix.bad-configuration.daemon');
    return hasDaemonised ? { summary: say('cause.bad-configuration.daemon'), support: 'observed', nextStep } : undefined;
  },
  fromError(error, facts) {
    const named = pathsOf(error, facts).find(({ path, exists }) => exists && CONFIG_FILE.test(path))?.path;
    // An error may give only the name of its file, and then no other file is meant.
    const names = configFilesIn(error);
    const mayBeMeant = (path: string): boolean =>
      CONFIG_FILE.test(path) && (names.length === 0 || names.includes(fileNameOf(path)));
    const changed = facts.changes.find(({ what }) => (named === undefined ? mayBeMeant(what) : what === named))?.what;
    const file = named ?? changed;
    // A running program also parses what its clients send.
    const isAtStart = facts.failedAtStart && facts.probe?.outcome !== 'bad' && error.count < 3;
    if (!says(error, SETTING) && file === undefined && !isAtStart) return undefined;
    // This entry knows least about why a file was rejected, so it must not outrank one that names the reason.
    const hasReason = says(error, /not found|no such|denied|resolve|cannot open|certificate|in use|not set/i);
    return {
      summary:
        file === undefined && !says(error, SETTING)
          ? say('cause.bad-configuration.unparsable')
          : file === undefined
            ? say('cause.bad-configuration')
            : say('cause.bad-configuration.file', { file }),
      support: confirmedIf(named !== undefined && changed !== undefined && !hasReason && isFatal(error, facts)),
    };
  },
  texts: {
    'cause.bad-configuration': 'it has an invalid configuration',
    'cause.bad-configuration.daemon': 'it puts itself into the background',
    'cause.bad-configuration.file': 'it has an invalid configuration in {file}',
    'cause.bad-configuration.unparsable': 'it cannot parse a setting or a file that it reads at its start',
    'fix.bad-configuration': 'correct the setting, or undo the last change',
    'fix.bad-configuration.daemon':
      'make it stay in the foreground: turn its daemon option off, or remove the  &  from its script',
  },
};

const BUG =
  /\b(?:Type|Reference|Range|Syntax|Name|Attribute|Key|Index|ZeroDivision|Assertion|Recursion|StackOverflow|Indentation|NoMethod)Error\b|NullPointer|OutOfBounds|ClassCast|Arithmetic|runtime error|stack overflow|nil map|concurrent map/;

/** True if the innermost cause is a mistake in the program's own code. */
export const isBug = ({ headline }: LoggedError): boolean => BUG.test(headline) && !headline.includes('fetch failed');

/** PHP writes the type of an error in words, and its place into the message. */
const OF_PHP = /^(PHP \w+ error): .{0,500}? in \S{0,300}?([\w.-]{1,80})(?: on line |:)(\d+)/;

/** Returns words such as "TypeError in orders.js:88", or the message if the error has no type. */
export function nameOfError({ headline, place }: Pick<LoggedError, 'headline' | 'place'>): string {
  const message = messageIn(headline).replace(/^[\d\s:.,/TZ+-]{8,}/, '');
  const [, level, file, line] = OF_PHP.exec(message) ?? [];
  const type = /\b[A-Z]\w{1,60}(?:Error|Exception)\b/.exec(message)?.[0] ?? level;
  const where = file === undefined ? place : `${file}:${line}`;
  return `${type ?? `"${message}"`}${where === undefined ? '' : ` in ${where}`}`;
}

/** A change with which the program has been well did not bring its failure about, and neither did one that only its repair has read. */
function changeAtOnset({
  changes: [latest],
  timeline,
  caller,
  onset,
  isPartial,
  ...facts
}: CauseFacts): CauseFacts['changes'][number] | undefined {
  if (isPartial || latest === undefined) return undefined;
  const lastWell = caller === undefined ? facts.wellUntil : onset;
  if (lastWell === undefined || timeline === undefined)
    return facts.failedAtStart || latest.at >= (lastWell ?? facts.at) - PROMPT_MS ? latest : undefined;
  const fits = (from: number, until: number): boolean =>
    from <= Math.min(lastWell, onset ?? lastWell) + (timeline.probeEveryMs ?? 0) + SETTLING_MS && until >= lastWell - PROMPT_MS;
  return fits(latest.at, latest.at) || timeline.changes.some(({ from, until = facts.at }) => fits(from, until))
    ? latest
    : undefined;
}

function readingOf({ file }: LoggedError, changed?: string): Message {
  if (file === undefined) return changed === undefined ? say('fix.new-error') : say('fix.new-error.after-change', { changed });
  return changed === undefined ? say('fix.new-error.file', { file }) : say('fix.new-error.file.after-change', { changed, file });
}

export const newError: CauseEntry = {
  name: 'new-error',
  precedence: 430,
  location: 'process',
  afterChange: 'any',
  meaning: 'No other cause fits, but the program logs an error that it did not log while it was healthy.',
  clue: /./,
  fromError(error, facts) {
    const { caller } = facts;
    const [change, answer] = [changeAtOnset(facts), serverAnswerIn(error)];
    // A server that turns its callers away often logs no more than a warning.
    const isHarmless = error.severity === 'remark' && answer === undefined && (caller === undefined || error.count < 3);
    if (isHarmless || error.source === 'probe' || error.headline.startsWith(SERVER_ERROR)) return undefined;
    if (answer !== undefined && change === undefined)
      return {
        summary: say('cause.new-error.rejected', { service: calleeOf(error, facts).words, error: answer }),
        support: 'guessed',
        nextStep: readingOf(error),
      };
    return {
      summary:
        change === undefined
          ? say(isBug(error) ? 'cause.new-error' : 'cause.new-error.unknown', { error: nameOfError(error) })
          : say('cause.new-error.after-change', { changed: change.what, error: nameOfError(error) }),
      support: isBug(error) ? 'said' : 'guessed',
      nextStep: readingOf(error, change?.what),
      ...(change !== undefined && { location: 'deployment' }),
    };
  },
  texts: {
    'cause.new-error': 'a new error: {error}',
    'cause.new-error.after-change': 'a new error since {changed} was changed: {error}',
    'cause.new-error.after-restart': 'it has been failing since the restart of {callee}, which serves again: {error}',
    'cause.new-error.rejected': '{service} rejects its statements: {error}',
    'cause.new-error.repeated': 'it fails the requests of {caller}: {error}',
    'cause.new-error.unknown': 'it logs a new error: {error}',
    'fix.new-error': 'read the whole error, and what came before it, with  reknit logs',
    'fix.new-error.after-restart':
      'run  reknit restart {subject}  so that it connects anew; if that does not help, read  reknit logs {subject}',
    'fix.new-error.after-change': 'check whether the change of {changed} explains it; read the whole error with  reknit logs',
    'fix.new-error.file': 'read the whole error, and what came before it, in {file}',
    'fix.new-error.file.after-change': 'check whether the change of {changed} explains it; read the whole error in {file}',
  },
};

/** Only a trace finds it, because the change may be that of a neighbour. */
export const recentChange: CauseEntry = {
  name: 'recent-change',
  precedence: 470,
  location: 'deployment',
  meaning: 'No mechanism is known, but the failure followed a deploy, an edited file or a job of the program or a neighbour.',
  confirmedBy: 'the instances that lack the deploy are healthy',
  texts: {
    'cause.recent-change': 'it has been failing since {change}',
    'cause.recent-change.since': 'this began after {change}',
    'fix.recent-change': 'check what was changed;  reknit history  lists the deploys',
    'fix.recent-change.container': 'create the container of {component} again with its previous {what}',
    'fix.recent-change.deploy': 'to undo revision {revision}, run  reknit rollback  on {host}',
    'fix.recent-change.deploy-here': 'to undo revision {revision}, run  reknit rollback',
    'fix.recent-change.earlier': 'to undo only revision {revision}, revert it in your file and run  reknit apply',
    'fix.recent-change.earlier-fleet':
      'to undo only revision {revision}, revert it in your file and run  reknit apply  where it was made, with  --fleet  if it went to all hosts',
    'fix.recent-change.edit':
      'check {file} on {host}, and if you restore it, run  reknit restart {component}  (no file is ever rolled back)',
    'fix.recent-change.edit-here':
      'check {file}, and if you restore it, run  reknit restart {component}  (no file is ever rolled back)',
    'fix.recent-change.fleet': 'run  reknit rollback --fleet  to undo revision {revision}',
    'fix.recent-change.job':
      'see what it did with  reknit logs {component}  and reverse that, or deploy code that fits (data are never rolled back)',
    'fix.recent-change.migrated': 'first check that the old version fits the data, because {jobs} has run since',
    'fix.recent-change.or': 'or {step}',
    'fix.recent-change.rolling-out':
      'revision {revision} is still being rolled out, and goes back by itself if that fails; only if  reknit history  shows it as applied: {step}',
  },
};
