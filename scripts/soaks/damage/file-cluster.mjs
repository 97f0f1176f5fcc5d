// Store members on real files and real LMDB, with the simulator's clock and network. No round waits for an election
// time-out, and a member that never becomes ready is recognised in virtual time, however busy the machine is.
import { join } from 'node:path';
import * as etcdApi from '@reknit/etcd-api';
import { lmdbPagesHome } from '@reknit/mvcc/lmdb';
import { createNodeDisk } from '@reknit/runtime/node';
import { createWorld } from '@reknit/runtime/simulated';
import { joinCluster, MEMBER_DEFAULTS, StartError, StoreMember, servicesOf } from '@reknit/store';

/** The codecs are looked up by name. */
const api = { ...etcdApi };
const VIRTUAL_MS_MAX = 60_000;
const CONTEXT = { metadata: () => undefined, authority: '', timeout: undefined, peer: 'soak', open: true, onCancel: () => {} };

export class FileCluster {
  /** Writes of LMDB that are under way. Virtual time stands still until they are done. */
  writes = [];

  constructor(directory, size, options) {
    this.world = createWorld({ seed: 1 });
    const names = Array.from({ length: size }, (_, at) => `n${at + 1}`);
    const initialCluster = names.map((name) => ({ name, peerUrls: [`http://${name}:2380`] }));
    this.members = names.map(
      (name) => new FileMember(this, { ...options, name, initialCluster, dataDirectory: join(directory, name) }),
    );
  }

  async until(condition, what) {
    const end = this.world.now + VIRTUAL_MS_MAX;
    while (!condition()) {
      if (this.world.now >= end) throw new Error(`not within ${VIRTUAL_MS_MAX} virtual ms: ${what}`);
      this.world.run(this.world.now + 2);
      if (this.writes.length > 0) await Promise.all(this.writes.splice(0));
    }
  }

  pass(milliseconds) {
    const end = this.world.now + milliseconds;
    return this.until(() => this.world.now >= end, 'time passes');
  }

  async stop() {
    for (const member of this.members) member.stop();
    await Promise.all(this.writes.splice(0));
    // LMDB closes its files in the next turn.
    await new Promise(setImmediate);
  }
}

class FileMember {
  ready = false;
  /** The StartError with which the member refused to start or to continue. */
  refusal;
  /** The errors that the member logged. */
  errors = [];
  store;
  #cluster;
  #machine;
  /** Closes what the end of a process would. */
  #cleanUps = [];

  constructor(cluster, options) {
    this.#cluster = cluster;
    this.#machine = cluster.world.machine(options.name);
    this.options = {
      ...MEMBER_DEFAULTS,
      secret: Buffer.from('the secret of the soak'),
      listenPeers: [`${options.name}:2380`],
      advertiseClientUrls: [`http://${options.name}:2379`],
      ...options,
    };
  }

  start() {
    this.#create(this.#boot());
  }

  /** Joins as a new member with an empty directory. */
  join() {
    this.options = { ...this.options, dataDirectory: `${this.options.dataDirectory}-new`, initialClusterState: 'existing' };
    const runtime = this.#boot();
    joinCluster(runtime, this.options, (error) => (error === undefined ? this.#create(runtime) : this.#refuse(error)));
  }

  stop() {
    if (this.store?.closed === false) this.store.close();
    this.#machine.kill();
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
  }

  /** @returns the decoded response, or `{ failure }` */
  async call(service, method, request, message = method) {
    const bytes = api[`encode${message}Request`](api[`create${message}Request`](request));
    let answer;
    this.services.get(`/etcdserverpb.${service}/${method}`).handle(bytes, CONTEXT, {
      ok: (first, more = []) => {
        answer = api[`decode${message}Response`](Buffer.concat([first, ...more]));
      },
      fail: (failure) => {
        answer = { failure: failure.message };
      },
    });
    await this.#cluster.until(() => answer !== undefined, `${method} is answered`);
    return answer;
  }

  #boot() {
    this.ready = false;
    this.refusal = undefined;
    const runtime = this.#machine.boot({
      log: { log: (level, message) => level === 'error' && this.errors.push(message) },
      onFatal: (reason, cause) => {
        throw new Error(`${this.options.name} crashed: ${reason}: ${cause?.stack ?? cause}`);
      },
    });
    return { ...runtime, disk: this.#disk(runtime.clock) };
  }

  #create(runtime) {
    const pagesHome = (_keyspace, directory) => this.#home(directory, runtime.clock);
    const ready = () => {
      this.ready = true;
    };
    try {
      this.store = new StoreMember(runtime, { ...this.options, pagesHome }, { ready, failed: (error) => this.#refuse(error) });
      this.services = servicesOf(this.store);
      this.store.start((error) => error !== undefined && this.#refuse(error));
    } catch (error) {
      if (!(error instanceof StartError)) throw error;
      this.#refuse(error);
    }
  }

  #refuse(error) {
    this.refusal ??= error;
    this.#cluster.world.after(0, () => this.refusal === error && this.stop());
  }

  /** No power fails here, so the log need not wait for its syncs. A real lock would be held until the worker ends. */
  #disk(clock) {
    const disk = createNodeDisk();
    const open = disk.open.bind(disk);
    return Object.assign(disk, {
      lock: () => true,
      open: (path, mode) => {
        const file = open(path, mode);
        const writeAndSync = (offset, chunks, done) => {
          file.write(offset, Buffer.concat(chunks));
          clock.soon(() => done(undefined));
        };
        return Object.assign(file, { writeAndSync, close: this.#closing(file) });
      },
    });
  }

  #home(directory, clock) {
    const home = lmdbPagesHome({ directory });
    const awaited = (begin, done) => {
      this.#cluster.writes.push(new Promise(begin).then((error) => this.store.closed || clock.soon(() => done(error))));
    };
    const inVirtualTime = (pages) => ({
      view: () => {
        const view = pages.view();
        return Object.assign(view, { close: this.#closing(view) });
      },
      write: (batch, done) => awaited((written) => pages.write(batch, written), done),
      sizeBytes: () => pages.sizeBytes(),
      close: this.#closing(pages),
    });
    return {
      openCurrent: () => inVirtualTime(home.openCurrent()),
      setAside: () => home.setAside(),
      create: () => inVirtualTime(home.create()),
      promote: (done) => awaited((promoted) => home.promote(promoted), done),
    };
  }

  /** @returns closes it once; `stop` calls it too */
  #closing(resource) {
    let close = resource.close.bind(resource);
    const once = () => {
      close?.();
      close = undefined;
    };
    this.#cleanUps.push(once);
    return once;
  }
}
