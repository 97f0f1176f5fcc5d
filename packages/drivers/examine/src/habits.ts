// What an instance does while it is well: the files that it writes, and the peers that it calls. Each survey adds a look to its picture.
import { basename, dirname } from 'node:path';
import { type Look, Picture } from '@reknit/diagnosis/causes';
import { isBelow, isKernelPath, type Mount, mountOf, readLink } from '@reknit/linux';
import { beforeRotation, isNamedAccessLog } from './access-logs.js';
import { reachedAt, unixListenersOf } from './addresses.js';
import { declaredPaths } from './declared.js';
import { type Descriptor, descriptorsOf, isWritable, ownSockets, type TcpSocket } from './descriptors.js';
import { machineLook, processLook } from './picture/process-look.js';
import { Polls } from './polls.js';
import { kindOf, type ProgramKind } from './program-kind.js';
import { type OwnNetwork, outputOf, type SubjectView } from './subject-view.js';

const FILES_MAX = 64;
const PEERS_MAX = 16;
const LISTENS_MAX = 16;
const MOUNTS_MAX = 12;

/** A numbered one is a database's write-ahead log. */
const isLog = (path: string): boolean =>
  !/^\d+\./.test(basename(path)) && /(?:[._]log|\.err|\.out)$|\/logs?\/[^/]+\.(?:txt|json|jsonl)$/.test(path);

interface Surveyed extends Look {
  /** The far end of each of its connections. It is not stored, because addresses may have changed hands by the next agent. */
  readonly connections?: readonly string[];
}

/** Returns the addresses at which these listening sockets, and the Unix sockets among these descriptors, are reached. */
export const listenersAmong = (
  listening: readonly TcpSocket[],
  descriptors: readonly Descriptor[],
  network: OwnNetwork | undefined,
): readonly string[] =>
  [
    ...new Set(
      [...listening.map(({ local }) => local), ...unixListenersOf(descriptors)].flatMap(network?.reachedAt ?? reachedAt),
    ),
  ].slice(0, LISTENS_MAX);

export class Habits {
  /** The settings files that were written during its last good start, probably by its own start script. */
  generated: readonly string[] = [];
  /** The files that it has had open for writing, the latest last. */
  written: readonly string[] = [];
  /** The files that its processes have as their standard output or error. */
  #outputs: readonly string[] = [];
  peers: readonly string[] = [];
  /** The components of this host that it was seen to call. */
  readonly callees: Set<string> = new Set();
  /** The addresses in its settings, as of its start or its last examination. */
  configured: readonly string[] = [];
  /** Where it listens or has listened: a caller may still use an earlier address. */
  listens: readonly string[] = [];
  ports: readonly number[] = [];
  /** Clients were connected to it at the last survey. */
  hasClients = false;
  /** The descriptors of its sockets at the last survey. The list is replaced only when they change. */
  sockets: readonly Descriptor[] = [];
  /** Its owner checks its health from inside its container. */
  hasInnerCheck = false;
  #listeners: string | undefined;
  /** It is present if its sockets are not those of this machine. */
  network: OwnNetwork | undefined;
  /** Its working directory with links resolved. */
  realCwd: string | undefined;
  /** The user of its workers, which may have dropped the privileges of the leader. */
  uid: number | undefined;
  descriptorLimit: number | undefined;
  mounts: readonly Mount[] = [];
  picture: Picture<Surveyed> = new Picture();
  readonly polls: Polls = new Polls();
  #outgoing: readonly TcpSocket[] = [];
  #leader: number | undefined;
  #sockets = '';
  #unfinished: { readonly look: Look; readonly view: SubjectView; readonly descriptors: readonly Descriptor[] } | undefined;
  /** What its sockets showed when they last changed. */
  #ofSockets: Omit<Surveyed, 'at'> = { connections: [] };

  #processNames: readonly string[] = [];

  get kind(): ProgramKind | undefined {
    return kindOf(this.#processNames, this.ports);
  }

  usualBefore(moment: number): Surveyed | undefined {
    return this.picture.all.findLast(({ at, connections }) => at <= moment && connections !== undefined);
  }

  /** @param known what is measured anyway */
  survey(view: SubjectView, mounts: Readonly<Record<'seen' | 'ofMachine', readonly Mount[]>>, known: Look): void {
    const pids = view.pids();
    const descriptors = descriptorsOf(pids);
    const processes = this.noteProcesses(view, pids, descriptors);
    this.mounts = this.ownMounts(view, mounts.seen);
    this.network = view.owned?.network;
    this.hasInnerCheck = this.network !== undefined && view.owned?.healthCheck !== undefined;
    this.#leader = pids[0];
    const shared = this.mounts.filter(({ path }) => mounts.ofMachine.some((each) => each.path === path));
    const look = { ...known, ...processes, ...machineLook(view, shared) };
    const sockets = descriptors.flatMap(({ target }) => (target.startsWith('socket:') ? [target] : [])).join();
    if (sockets === this.#sockets) this.#note(look);
    else {
      this.#unfinished = { look, view, descriptors };
      this.sockets = descriptors.filter(({ target }) => target.startsWith('socket:'));
    }
    this.#sockets = sockets;
  }

  /** Its sockets have changed, so the last survey waits for `finishSurvey`. */
  get needsSockets(): boolean {
    return this.#unfinished !== undefined;
  }

  finishSurvey(
    sockets: readonly TcpSocket[],
    lookAt: (view: SubjectView, held: readonly Descriptor[]) => Omit<Look, 'at'>,
  ): void {
    if (this.#unfinished === undefined) return;
    const { look, view, descriptors } = this.#unfinished;
    this.#unfinished = undefined;
    const { listening, outgoing, incoming } = ownSockets(sockets, descriptors);
    this.hasClients = incoming.length > 0;
    this.#outgoing = outgoing;
    this.#ofSockets = { ...lookAt(view, descriptors), connections: outgoing.map(({ remote }) => remote) };
    this.#note(look);
    const listeners = [descriptors[0]?.pid, ...listening.map(({ target }) => target)].join();
    if (listeners === this.#listeners && this.listens.length > 0) return;
    this.#listeners = listeners;
    this.ports = listening.map(({ localPort }) => localPort);
    this.listens = [...new Set([...listenersAmong(listening, descriptors, this.network), ...this.listens])].slice(0, LISTENS_MAX);
  }

  #note(look: Look): void {
    this.notePeers(this.#ofSockets.connections ?? []);
    this.polls.noteSurvey(this.#leader, { at: look.at, outgoing: this.#outgoing, networkPid: this.network?.pid });
    this.picture.add({ ...look, ...this.#ofSockets });
  }

  notePeers(addresses: readonly string[]): void {
    this.peers = [...new Set([...addresses, ...this.peers])].slice(0, PEERS_MAX);
  }

  /** Returns their part of a look. */
  noteProcesses(view: SubjectView, pids: readonly number[], descriptors: readonly Descriptor[]): Omit<Look, 'at'> {
    if (pids[0] === undefined) return {};
    const files = descriptors.filter(({ target }) => target.startsWith('/') && !isKernelPath(target)).slice(0, FILES_MAX);
    this.written = [...new Set([...this.written, ...files.filter(isWritable).map(({ target }) => target)])].slice(-FILES_MAX);
    this.#outputs = files.flatMap(({ number, target }) => (number === '1' || number === '2' ? target : []));
    this.realCwd = readLink(`/proc/${pids[0]}/cwd`) || this.realCwd;
    const look = processLook(view, pids);
    this.#processNames = Object.keys(look.processes ?? {});
    this.uid = look.uid || undefined;
    this.descriptorLimit = look.descriptorLimit;
    return look;
  }

  /** A program that runs in the root directory does not own the whole host. */
  ownPaths({ managed, logFile }: SubjectView): readonly string[] {
    const directories = this.written.filter((path) => dirname(path) !== dirname(logFile)).map((path) => dirname(path));
    return [managed.instance.cwd, this.realCwd ?? '/', ...declaredPaths(managed), ...directories].filter((path) => path !== '/');
  }

  ownMounts(view: SubjectView, mounts: readonly Mount[]): readonly Mount[] {
    const paths = this.ownPaths(view);
    const below = mounts.filter((mount) => !isKernelPath(mount.path) && paths.some((path) => isBelow(mount.path, path)));
    return [...new Set([...[...outputOf(view), ...paths].map((path) => mountOf(path, mounts)), ...below])].slice(0, MOUNTS_MAX);
  }

  /** The logs that it writes beside its output, apart from its access logs. */
  logFiles({ managed, logFile, owned }: SubjectView): readonly string[] {
    const watched = managed.instance.detect.flatMap((spec) =>
      spec.kind === 'log' && spec.source.kind === 'file' ? [spec.source.path] : [],
    );
    if (owned !== undefined) return watched;
    // Only a few are read, so a log of errors goes first.
    const named = [...declaredPaths(managed), ...this.written.toReversed()]
      .filter((path) => isLog(path) && !isNamedAccessLog(path))
      .sort((a, b) => Number(/err/.test(basename(b))) - Number(/err/.test(basename(a))));
    // The agent's own file may be reached through a link, or have been rotated.
    const outputs = this.#outputs.filter((path) => !basename(path).startsWith(basename(logFile)));
    return [...new Set([...watched, ...named, ...outputs])].filter((path) => path !== logFile);
  }

  /** @param followed the logs that are read anyway */
  accessLogs({ owned, logFile }: SubjectView, followed: readonly string[]): readonly string[] {
    const held = owned?.otherLogs ?? this.written.toReversed().filter((path) => isLog(beforeRotation(path)));
    return held
      .filter((path) => ![logFile, ...followed].includes(beforeRotation(path)))
      .sort((a, b) => Number(isNamedAccessLog(b)) - Number(isNamedAccessLog(a)));
  }
}
