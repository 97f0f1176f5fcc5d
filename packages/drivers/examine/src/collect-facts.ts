// One examination. It reads the errors first, and then runs the other collectors side by side under one deadline.

import { basename, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { attempt, type Millis } from '@reknit/base';
import { say, textOf, type Wording } from '@reknit/base/codes';
import {
  addressesIn,
  type CauseFacts,
  certificateExpired,
  type ErrorBlock,
  errorBlocksIn,
  isSilent,
  isWaiting,
  type LoggedError,
  looksLikeCrash,
  PARSING,
  portOf,
  portsIn,
  readableBody,
  SUSPECTED_MS,
  says,
  variablesIn,
  wasKilled,
  withEarlierFacts,
} from '@reknit/diagnosis/causes';
import type { ProcessComponent } from '@reknit/kinds';
import { startObstacle } from '@reknit/launch';
import { LOCAL, type Mount, probedPort, REMOTE, readMounts, resolveAccount, within } from '@reknit/linux';
import type { ExaminationRequest } from '@reknit/model';
import { machineId, resolveNames } from './addresses.js';
import { componentOf, ServiceMap } from './calls/service-map.js';
import { calleesOf, destinationsOf } from './calls/traffic.js';
import { addressesInFiles, CONFIG_FILE, declaredAddresses, readDeclaredFiles, settingsOf } from './declared.js';
import { addressesOf, collectDependencies, type Neighbour, withSiblings } from './dependency-facts.js';
import { type Descriptor, descriptorsOf, ownSockets, readSockets } from './descriptors.js';
import { collectChanges, collectDisks, collectPaths, type FileScope, hasNewSettings, isForOtherProcessor } from './file-facts.js';
import { fileFilterOf } from './file-users.js';
import { findFullMounts, namesMount } from './full-mounts.js';
import { listenersAmong } from './habits.js';
import { collectHost } from './host-facts.js';
import type { DiskCheck } from './machine/disk-check.js';
import { collectPeers, collectTakenPorts } from './network-facts.js';
import { collectPicture, type PictureScope } from './picture/picture-facts.js';
import { secureAddressesOf } from './picture/settings-look.js';
import { collectProcess, mayInspect, memoryKillsOf } from './process-facts.js';
import { programsOf } from './program-kind.js';
import { hasServed, NEW_ERRORS_MS, type Recorder, type Run, suspectSince, versionOf } from './recorder.js';
import { compareSockets } from './socket-facts.js';
import { type AskedProbe, mountsOf, nameSourceOf, type SubjectView } from './subject-view.js';
import { awaitedServers, type WaitingScope, withProcesses } from './waiting-facts.js';

const EXAMINATION_MS_MAX: Millis = 2700;
/** The next process gets this head start after an exit. What the last one has left behind does not go away. */
const AFTER_EXIT_MS: Millis = 150;
/** On a busy host the sockets must not wait for the files, which the next examination then finds read. */
const FILES_MS_MAX: Millis = 1000;
const FILES_FRESH_MS: Millis = 30_000;
/** The comparison of its sockets takes as long. */
const EDITS_MS_MAX: Millis = 250;
/** What is merely useful ends this long before the deadline. */
const SPARE_MS: Millis = 200;
const ERRORS_MAX = 24;
const BODY_CHARACTERS_MAX = 4096;

export interface Examined {
  readonly view: SubjectView;
  readonly recorder: Recorder;
  readonly neighbours: () => readonly Neighbour[];
  readonly disks: DiskCheck | undefined;
  readonly stamp: () => number;
}

const isService = ({ policy, replication }: ProcessComponent): boolean =>
  replication === undefined && policy.oneShot !== true && (policy.restart ?? 'always') === 'always';

export class FactCollection {
  readonly unavailable: string[] = [];
  readonly unfinished: Wording[] = [];
  readonly #of: Examined;
  readonly #request: ExaminationRequest;
  readonly #deadline: Millis = performance.now() + EXAMINATION_MS_MAX;
  readonly run: Run;
  readonly #pids: readonly number[];
  readonly #probe: AskedProbe | undefined;
  #facts: CauseFacts;
  #processes: PictureScope['processes'] = {};
  /** The examination is complete without this. */
  #picture: Promise<void> | undefined;
  #naming: Promise<void> | undefined;

  /** It settles at once which process is meant, because the next one may be about to start. */
  constructor(examined: Examined, request: ExaminationRequest) {
    const { view, recorder, stamp } = examined;
    const { exit, onset, startError, unserved } = request;
    const living = view.pids();
    const probe = recorder.checkProbes(view, living.length > 0);
    recorder.noteProgress(living);
    if (unserved !== undefined) recorder.noteUnserved();
    this.#of = examined;
    this.#request = request;
    this.run = exit !== undefined && living.length > 0 ? (recorder.previous ?? recorder.run) : recorder.run;
    this.#pids = exit === undefined && startError === undefined ? living : [];
    this.#probe = this.#pids.length > 0 ? probe : undefined;
    this.#facts = {
      subject: view.managed.instance.subject,
      at: stamp(),
      state: this.#state(),
      since: hasServed(this.run) ? suspectSince(this.run, onset) : this.run.startedAt,
      exit: startError === undefined ? exit : undefined,
      binding: view.owned?.binding,
      setup: exit && view.owned?.setup,
      hasTimedOut: exit && view.owned?.hasTimedOut,
      hasDaemonised: exit?.code === 0 && view.managed.hasDaemonised === true,
      isService: isService(view.managed.component),
      isJob: view.managed.component.policy.oneShot,
      isDatabase: view.managed.component.replication !== undefined,
      programs: this.#pids.length > 0 ? programsOf(this.#pids) : [basename(view.managed.instance.command)],
      about: request.about,
      caller: request.caller,
      unserved,
      excessiveBytes: request.excessiveBytes,
      onset,
      clockOffsetMs: request.clockOffsetMs,
      startedAt: this.run.startedAt,
      wellUntil: this.#state() === 'well' ? this.run.well?.to : unserved ? onset : recorder.wellUntil,
      heldCause: recorder.heldCause,
      earlier: recorder.standing === 'none' ? undefined : recorder.standing,
      failedAtStart: !hasServed(this.run) && !(exit?.code === 0 && view.owned?.hasRunUnseen === true),
      history: recorder.historyUntilNow(this.#pids, this.#probe),
      ...{ errors: [], disks: [], paths: [], takenPorts: [], peers: [], dependencies: [], setVariables: [], changes: [] },
    };
  }

  async collect(): Promise<CauseFacts> {
    const { view, recorder } = this.#of;
    if (this.#request.about === 'changes') return await this.#collectOnlyChanges(mountsOf(view));
    if (wasKilled(this.#facts) && !this.run.isEndedByAgent) await this.#step(say('term.its-host'), this.#collectHost());
    if (wasKilled(this.#facts) || (this.#facts.state === 'well' && this.#pids.length === 0)) return this.#facts;
    if (this.#request.exit !== undefined) await sleep(AFTER_EXIT_MS);
    const [mounts, descriptors] = [mountsOf(view), descriptorsOf(this.#pids)];
    this.#processes = recorder.habits.noteProcesses(view, this.#pids, descriptors);
    if (recorder.habits.kind === 'proxy') this.#add({ isProxy: true });
    // If its sockets are not read in time, the addresses in its errors must still lead to the instances that listen there.
    const { listens, configured: declared } = recorder.habits;
    this.#add({ traffic: { machine: machineId(), listens, isLoopbackOnly: false, declared, resolved: {} } });
    recorder.followLogs(view, view.owned === undefined ? mounts : readMounts());
    this.#noteProbe();
    const process = this.#step(
      say('term.its-processes'),
      this.#collectProcess(descriptors).then(() => this.#collectHost()),
    );
    if (!(await this.#step(say('term.its-log'), this.#collectErrors(mounts)))) this.#add({ isLogUnread: true });
    this.#add({ history: recorder.withErrorsRead(this.#facts.history) });
    await Promise.all([
      process,
      this.#step(say('term.its-files'), this.#collectFiles(mounts)).then(() => this.#collectTimeline(mounts)),
      this.#step(say('term.its-connections'), this.#collectNetwork(descriptors, mounts)),
    ]);
    await within(this.#deadline - SPARE_MS - performance.now(), this.#picture ?? Promise.resolve());
    if (this.#naming !== undefined) await within(this.#deadline - performance.now(), this.#naming);
    if (recorder.logs.skippedAt > this.#facts.since) this.unavailable.push('parts of its log: it writes more than is read');
    for (const { stuckOn } of [LOCAL, REMOTE]) if (stuckOn !== undefined) this.unavailable.push(`${stuckOn}: it does not answer`);
    // A lane that hangs answers at once, and with nothing.
    if (LOCAL.stuckOn !== undefined) this.#miss(say('term.its-files'));
    return withEarlierFacts(this.#facts, recorder.lastFiles);
  }

  #state(): CauseFacts['state'] {
    const { exit, onset, startError } = this.#request;
    if (this.#pids.length === 0) return (exit ?? onset ?? startError) === undefined ? 'well' : 'exited';
    if (this.run.well === undefined) return 'starting';
    return onset !== undefined || (this.#probe?.answer.outcome ?? 'good') !== 'good' ? 'failing' : 'well';
  }

  #add(facts: Partial<CauseFacts>): void {
    this.#facts = { ...this.#facts, ...facts };
  }

  #miss(what: Wording): void {
    this.unfinished.push(what);
    this.#add({ isPartial: true });
  }

  /** Returns whether it has finished in time. */
  async #step(what: Wording, work: Promise<void>): Promise<boolean> {
    const outcome = await within(
      this.#deadline - performance.now(),
      work.then(() => '', String),
    );
    if (outcome === '') return true;
    this.#miss(what);
    this.unavailable.push(`${textOf(what)}: ${outcome ?? 'not read in time'}`);
    return false;
  }

  #noteProbe(): void {
    if (this.#probe === undefined) return;
    const { probe, answer, tookMs } = this.#probe;
    const path = probe.kind === 'http' ? attempt(() => new URL(probe.url).pathname) : undefined;
    const body = answer.body && readableBody(answer.body);
    const { outcome, detail, isImpaired, cause: reported } = answer;
    this.#add({ probe: { outcome, detail, isImpaired, body, path, tookMs, usualMs: this.#of.recorder.usualProbeMs }, reported });
  }

  async #collectErrors(mounts: readonly Mount[]): Promise<void> {
    const { view, recorder, stamp } = this.#of;
    const { logs } = recorder;
    const { at, since, state, probe } = this.#facts;
    const once = (source: LoggedError['source'], block: ErrorBlock): LoggedError => ({
      ...block,
      source,
      count: 1,
      countBefore: 0,
      firstAt: at,
      lastAt: at,
    });
    const whole = (line: string): ErrorBlock => ({ headline: line, lines: [line], severity: 'error', linesAfter: 0 });
    if (this.#request.startError !== undefined) {
      const { text = this.#request.startError, systemError = text } = startObstacle(view.managed.instance) ?? {};
      return this.#add({ errors: [once('system', { ...whole(systemError), headline: text })] });
    }
    const program = resolve(view.managed.instance.cwd, view.managed.instance.command);
    const isShellFailure = this.#facts.failedAtStart && [2, 126, 127].includes(this.#request.exit?.code ?? 0);
    if (isShellFailure && (await isForOtherProcessor(program, mounts)))
      return this.#add({ errors: [once('system', whole(`exec format error: ${program} is built for another processor`))] });
    // What was read before still counts if this reading comes too late.
    if (state !== 'exited')
      this.#add({
        errors: logs.errors
          .newSince(since)
          .filter((error) => variablesIn(error).length === 0)
          .slice(0, ERRORS_MAX),
      });
    await logs.read(view, stamp, state === 'exited' ? 'sample' : 'backlog');
    const final = state === 'exited' ? await logs.finalErrors(view, this.run, since) : undefined;
    if (final?.length === 0 && this.#facts.failedAtStart && (this.#request.exit?.code ?? 0) !== 0)
      this.unavailable.push('its log: it printed no message; if its output goes to a file, declare that as  log.file');
    if (this.#request.exit?.code === 0 && final?.some((block) => looksLikeCrash(block, !logs.errors.isUsual(block, since))))
      this.#add({ hidesCrash: true });
    const logged = final
      ?.filter((block) => !hasServed(this.run) || !logs.errors.isUsual(block, since))
      .map((block) => ({ ...once('log', block), readAt: logs.errors.lastReadAt(block) }));
    logs.secrets.search(this.#probe?.answer.body ?? '');
    // A health page names its checks as it likes, so it is read as plain text.
    const body = (this.#probe?.answer.body ?? '')
      .slice(0, BODY_CHARACTERS_MAX)
      .replace(/^\s*\{/, '')
      .replace(/<[^<>]{0,200}>/g, '')
      .replaceAll('\\"', '"');
    const answered = probe?.outcome === 'bad' ? [...errorBlocksIn(body.split('\n')).slice(0, 4), whole(probe.detail)] : [];
    const errors = [
      ...(logged ?? logs.errors.newSince(since)).slice(0, ERRORS_MAX),
      ...answered.map((block) => once('probe', block)),
    ];
    const { variables } = view.managed;
    // Of an adopted process the variables are not known, so none is taken for missing.
    const setVariables = [...new Set(errors.flatMap(variablesIn))].filter(
      (name) => variables === undefined || (variables[name] ?? '') !== '',
    );
    this.#add({
      errors,
      setVariables,
      ...(state !== 'exited' && { newLines: logs.newLines.since(this.#newsSince()), lastLine: logs.newLines.last() }),
    });
  }

  /** A failure outlasts restarts, and an operator who asks about a program that is well looks further back. */
  #newsSince(): number {
    const { at, since, state, wellUntil = since } = this.#facts;
    return state === 'well' ? Math.max(this.run.readyAt ?? at, at - NEW_ERRORS_MS) : Math.min(since, wellUntil);
  }

  async #collectProcess(descriptors: readonly Descriptor[]): Promise<void> {
    const [leader] = this.#pids;
    if (leader === undefined) return;
    if (!mayInspect(leader)) this.unavailable.push("its open files and connections: the agent's user may not inspect it");
    const { since, history } = this.#facts;
    const process = await collectProcess(this.#pids, descriptors, isSilent(this.#facts) ? 'silent' : 'answered');
    const memoryKills = memoryKillsOf(this.#pids, this.#facts.at - since);
    const usualWaits = this.#usual()?.waits;
    this.#add({
      process: { ...process, memoryKills, usualWaits, usualCpuPercent: history.findLast(({ at }) => at <= since)?.cpuPercent },
    });
  }

  async #collectHost(): Promise<void> {
    const { runnableShare = 0, runningShare = 0 } = this.#facts.process ?? {};
    this.#add({ host: await collectHost(this.#pids, { lacksCpu: runnableShare > 0.9 && runningShare < 0.5 }) });
  }

  #declaredFiles(mounts: readonly Mount[]): ReturnType<typeof readDeclaredFiles> {
    const { at } = this.#facts;
    if (this.run.files === undefined || at - this.run.files.at > FILES_FRESH_MS)
      this.run.files = { at, texts: readDeclaredFiles(this.#of.view.managed, mounts) };
    return this.run.files.texts;
  }

  #usual(): ReturnType<Recorder['habits']['usualBefore']> {
    const { unserved, wellUntil } = this.#facts;
    return this.#of.recorder.habits.usualBefore((unserved && wellUntil) ?? this.run.well?.to ?? this.run.startedAt);
  }

  async #collectFiles(mounts: readonly Mount[]): Promise<void> {
    const { view, recorder, stamp } = this.#of;
    const { habits } = recorder;
    const { errors, since, at, failedAtStart } = this.#facts;
    const declared = view.owned?.account ?? attempt(() => resolveAccount(view.managed.instance).ids);
    const user = declared ?? { uid: habits.uid ?? process.geteuid?.() ?? 0 };
    const fullWhileWell = this.#of.disks?.nearlyFullFor(at - since, mounts) ?? [];
    const suspectsData = failedAtStart && errors.some((error) => says(error, PARSING));
    void this.#declaredFiles(mounts);
    const uses = await fileFilterOf(this.#of, this.#of.neighbours());
    const scope: FileScope = { view, habits, mounts, user, uses, suspectsData, fullWhileWell, skewMs: Date.now() - stamp() };
    if (this.#pids.length > 0) this.#add({ hasNewSettings: await hasNewSettings(this.run, scope) });
    const paths = await collectPaths(errors, scope);
    this.#add({ paths });
    await this.#collectDisks(scope);
    recorder.lastFiles = { at, paths, disks: this.#facts.disks };
    if (errors.length === 0 && this.#facts.caller === undefined) return;
    const { startedAt, component } = this.run;
    const isSuspected = at - startedAt < SUSPECTED_MS && recorder.changes.isUntried(this.#request.deploys);
    const lastGood = failedAtStart || isSuspected ? this.run.lastGood : undefined;
    const isRedeclared = lastGood !== undefined && versionOf(lastGood.component) !== versionOf(component);
    const files = await collectChanges(lastGood?.startedAt ?? since, paths, scope);
    this.#add({ changes: [...(isRedeclared ? [{ what: 'its declaration', at: startedAt }] : []), ...files] });
  }

  async #collectDisks(scope: FileScope): Promise<void> {
    const full = await findFullMounts(scope.mounts);
    const files = full.length === 0 ? undefined : await within(FILES_MS_MAX, this.#declaredFiles(scope.mounts));
    const tied = full.filter((mount) => [...(files?.values() ?? [])].some((text) => namesMount(text, mount)));
    const disks = await collectDisks([...this.#facts.paths.map(({ mount }) => mount), ...tied], scope);
    this.#add({ disks, otherFullDisks: full.filter((mount) => disks.every((disk) => disk.mount !== mount)) });
  }

  /** A repair may be waiting for the examination, so a slow search goes on for the next one. */
  async #collectTimeline(mounts: readonly Mount[]): Promise<void> {
    const { view, recorder } = this.#of;
    // No deploy changes what an owner runs.
    const deploys = view.owned?.changes ?? this.#request.deploys ?? [];
    const { at, wellUntil, isJob } = this.#facts;
    if (!isJob) {
      recorder.searching ??= this.#findEdits(mounts).finally(() => (recorder.searching = undefined));
      await within(Math.min(EDITS_MS_MAX, this.#deadline - performance.now()), recorder.searching);
    }
    const changes = isJob ? recorder.changes.ofJob(deploys) : recorder.changes.ofService(deploys, recorder.edits);
    const pauses = view.managed.instance.detect.flatMap((spec) => (spec.kind === 'probe' ? spec.everyMs : []));
    const goodStarts = recorder.changes.goodStartsUntil(this.run.startedAt);
    const probe = this.#facts.unserved === undefined ? this.#probe : undefined;
    const failedAt = probe === undefined ? at : probe.answer.outcome === 'good' ? 0 : probe.askedAt;
    this.#add({ timeline: { now: at, changes, wellUntil, probeEveryMs: Math.max(0, ...pauses), failedAt, goodStarts } });
  }

  async #findEdits(mounts: readonly Mount[]): Promise<void> {
    const { view, recorder, stamp } = this.#of;
    const included = [...(await this.#declaredFiles(mounts)).keys()];
    const known = { included, written: recorder.habits.written, uses: await fileFilterOf(this.#of, this.#of.neighbours()) };
    recorder.edits = await recorder.files.find({ view, mounts, skewMs: Date.now() - stamp() }, known);
  }

  async #collectOnlyChanges(mounts: readonly Mount[]): Promise<CauseFacts> {
    const { view, recorder } = this.#of;
    const [files] = await Promise.all([within(FILES_MS_MAX, this.#declaredFiles(mounts)), this.#collectTimeline(mounts)]);
    const { peers, listens } = recorder.habits;
    const declared = [...peers, ...declaredAddresses(view.managed, view.secrets()), ...addressesInFiles(files?.values() ?? [])];
    return { ...this.#facts, traffic: { machine: machineId(), listens, isLoopbackOnly: false, declared, resolved: {} } };
  }

  async #collectWaiting(scope: WaitingScope, dependencies: Promise<void>): Promise<void> {
    const waits = isWaiting(this.#facts) || this.#facts.state === 'starting';
    const [servers] = await Promise.all([waits ? awaitedServers(scope) : undefined, dependencies]);
    const waiting = { servers: servers ?? [], holders: [], isUnmeasured: servers === undefined };
    if (waits && servers === undefined)
      this.unavailable.push('which servers it waits for: ss, of iproute2, is missing or has failed');
    if (waits) this.#add({ waiting });
    // The search for processes needs the sessions of the databases. Without its result the examination is still complete.
    this.#naming = withProcesses(waiting, this.#facts, scope).then(
      (named) => void ((waits || named.holders.length > 0) && this.#add({ waiting: named })),
      () => undefined,
    );
  }

  async #collectNetwork(descriptors: readonly Descriptor[], mounts: readonly Mount[]): Promise<void> {
    const { view, recorder, stamp } = this.#of;
    const neighbours = this.#of.neighbours();
    const { managed } = view;
    const { errors, state } = this.#facts;
    const network = view.owned?.network;
    const sockets = await readSockets(network?.pid);
    const inside = (port: number | undefined): number | undefined => network?.publishedPorts.get(port ?? 0) ?? port;
    const probed = inside(probedPort(managed.instance.detect));
    const own = [inside(managed.instance.port), probed].filter((port) => port !== undefined);
    const held = ownSockets(sockets, descriptors);
    const { listening, outgoing: all } = held;
    // The connections of its clients outlive its listening socket.
    const outgoing = all.filter(({ localPort }) => !own.includes(localPort));
    recorder.habits.notePeers(outgoing.map(({ remote }) => remote));
    const seen = recorder.habits.peers;
    const ports = [...new Set(listening.map(({ localPort }) => localPort))];
    if (probed !== undefined && descriptors.length > 0)
      this.#add({ ports: { probed, listening: ports, usual: recorder.habits.ports } });
    const isOwn = (address: string): boolean => /^(?:127|0)\./.test(address) && [...own, ...ports].includes(portOf(address));
    const read = await within(FILES_MS_MAX, this.#declaredFiles(mounts));
    const files = read ?? new Map<string, string>();
    // An address in a script only helps to find a supervised instance. It is not resolved, and no other service is contacted for it.
    const inSettings = addressesInFiles(
      [...files].flatMap(([path, text]) => (CONFIG_FILE.test(path) || managed.component.config.includes(path) ? text : [])),
    );
    const configured = errors.flatMap(addressesIn).filter((address) => inSettings.includes(address));
    const { fleetAddresses = [] } = this.#request;
    const fleetPorts = fleetAddresses.map((address) => portOf(address.split('@')[0]!));
    // Such an error seldom names its server, so the supervised ones are asked for their certificates.
    const inScripts = errors.some((error) => says(error, certificateExpired.clue!)) ? addressesInFiles(files.values()) : [];
    const supervised = inScripts.filter((address) => fleetAddresses.includes(address));
    const declared = [...declaredAddresses(managed, view.secrets()), ...configured, ...supervised].filter((each) => !isOwn(each));
    const { listens } = recorder.habits;
    if (read === undefined) this.#miss(say('term.its-files'));
    else recorder.habits.configured = [...new Set([...declared, ...addressesInFiles(files.values())])];
    const isLoopbackOnly = listening.length > 0 && listening.every(({ local }) => local.startsWith('127.'));
    const isAsked = this.#request.caller !== undefined && descriptors.length > 0;
    const listensNow = isAsked ? listenersAmong(listening, descriptors, network) : undefined;
    const map = new ServiceMap(neighbours);
    const destinations = destinationsOf({ view, habits: recorder.habits }, errors, map);
    const { resolved, subjects } = destinations;
    const traffic = {
      machine: machineId(),
      listens,
      listensNow,
      isLoopbackOnly,
      declared: recorder.habits.configured,
      ...destinations,
    };
    this.#add({ traffic, settings: read && settingsOf(managed, files) });
    const pictured = { view, habits: recorder.habits, pids: this.#pids, processes: this.#processes, descriptors, sockets, map };
    // What a process gives up while the agent stops it is no part of its failure.
    this.#picture = collectPicture(this.#facts, { ...pictured, logs: recorder.logs, files: read, fleetAddresses }, (picture) =>
      this.#add(this.#pids.length > 0 && this.run.isEndedByAgent ? {} : { picture }),
    ).catch((error: unknown) => void this.unavailable.push(`what differs from its healthy time: ${error}`));
    const probedOnes = neighbours.filter((each) => each.recorder !== undefined).flatMap((each) => addressesOf(each, view));
    const components = [...probedOnes, ...Object.keys(subjects)];
    const calls = {
      from: view,
      addresses: [...seen, ...declared, ...errors.flatMap(addressesIn)],
      subjects,
      callees: calleesOf(view, recorder.habits, map).map(componentOf),
      outgoing,
      failing: this.#request.failingDependencies ?? [],
      waits: isWaiting(this.#facts),
    };
    const mentioned = errors.filter((error) => says(error, /in ?use/i)).flatMap((error) => [...portsIn(error), ...own]);
    const unknown = [...new Set([...declared, ...inSettings])].filter(
      (at) => !(at in subjects) && fleetPorts.includes(portOf(at)),
    );
    const known = {
      seen,
      declared,
      probed: components,
      secure: secureAddressesOf(view, files),
      tables: recorder.isOnlyWatched ? { sockets, map } : undefined,
      isApart: network !== undefined,
      outgoing,
      usual: this.#usual()?.connections ?? [],
      clockOffsetMs: this.#request.clockOffsetMs,
      earlier: this.#request.isAfterRestart && recorder.previous?.lastCause,
    };
    await Promise.all([
      Promise.all([
        collectPeers(errors, known),
        compareSockets(this.#pids, held, sockets, { networkPid: network?.pid, deadline: this.#deadline - SPARE_MS }),
      ]).then(([peers, { clients, stuck }]) => {
        const countAt = (address: string): number => stuck.filter(({ remote }) => remote === address).length;
        this.#add({ clients, peers: peers.map((peer) => ({ ...peer, retransmitting: countAt(peer.address) })) });
      }),
      resolveNames(unknown, nameSourceOf(view)).then((names) =>
        this.#add({ traffic: { ...traffic, resolved: { ...names, ...resolved } } }),
      ),
      this.#collectWaiting(
        {
          pids: this.#pids,
          sockets,
          own: { ...held, outgoing },
          usualWaits: this.#usual()?.waits,
          usualRequestsTo: (address) => recorder.habits.polls.usualAt(address, this.#facts.since),
          neighbours,
          networkPid: network?.pid,
        },
        collectDependencies(managed, neighbours, calls, stamp)
          .then((all) => Promise.all(all.map((each) => withSiblings(each, managed, neighbours, sockets))))
          .then((dependencies) => this.#add({ dependencies })),
      ),
      // The ports of a container that is down are gone with its network.
      (state === 'exited' || mentioned.length > 0) &&
        (network === undefined || network.pid !== undefined) &&
        collectTakenPorts({ own, mentioned, listens: [...listens, ...errors.flatMap(addressesIn)] }, sockets, view.pids).then(
          (takenPorts) => this.#add({ takenPorts }),
        ),
    ]);
  }
}
