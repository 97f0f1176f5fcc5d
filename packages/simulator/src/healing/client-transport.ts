// This transport connects the project's own client to simulated members, with real API messages. A call that changes something
// counts as an effect of the calling agent, and answers to a dead agent are dropped.
import type { CallOutcome, CallRequest, PendingCall, Transport } from '@reknit/client';
import type { Failure } from '@reknit/grpc';
import { SimulatedStream } from '../cluster/simulated-stream.js';
import { type AgentContext, latency, nameAt } from './agent-context.js';

/** Every other call changes something. */
const READS: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Range',
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Cluster/MemberList',
  '/reknit.v1.Configuration/Show',
]);
const KEEP_ALIVE = '/etcdserverpb.Lease/LeaseKeepAlive';

const UNHEARD: PendingCall = { cancel: () => 'sent' };

export function clientTransport(options: AgentContext): Transport {
  const { world, life, onActivity } = options;
  return {
    call: (request, done) => {
      if (READS.has(request.path) ? !life.alive : !life.mayAct()) return UNHEARD;
      const call = new Call(
        life.hears((outcome: CallOutcome) => {
          onActivity();
          done(outcome);
        }),
      );
      if (request.path === KEEP_ALIVE) exchange(options, request, call);
      else send(options, request, call);
      return call;
    },
    stream: ({ path }) => {
      throw new Error(`an agent opens no streams: ${path}`);
    },
    now: () => world.now,
    after: (delayMs, callback) => {
      const hear = life.hears(() => {
        onActivity();
        callback();
      });
      let wanted = true;
      world.after(delayMs, () => wanted && hear(undefined));
      return { cancel: () => void (wanted = false) };
    },
    close: () => undefined,
  };
}

class Call implements PendingCall {
  readonly #done: (outcome: CallOutcome) => void;
  #open = true;
  sent = false;
  onCancel: () => void = () => undefined;

  constructor(done: (outcome: CallOutcome) => void) {
    this.#done = done;
  }

  settle(outcome: CallOutcome): void {
    if (this.#open) this.#done(outcome);
    this.#open = false;
  }

  cancel(): 'unsent' | 'sent' {
    if (this.#open) this.onCancel();
    this.#open = false;
    return this.sent ? 'sent' : 'unsent';
  }
}

const outcomeOf = (answer: Uint8Array | Failure): CallOutcome =>
  answer instanceof Uint8Array ? { kind: 'response', message: answer } : { kind: 'status', ...answer };

const BROKEN: CallOutcome = { kind: 'lost', cause: 'the connection broke' };
const REFUSED: CallOutcome = { kind: 'unsent', cause: 'connection refused', detailCode: 'error.connection-refused' };

function send(
  { world, prng, supervisedMembers }: AgentContext,
  { endpoint, path, message, metadata, timeoutMs }: CallRequest,
  call: Call,
): void {
  const { member } = supervisedMembers.find(({ name }) => name === nameAt(endpoint))!;
  const later = (act: () => void): void => world.after(latency(prng), act);
  later(() => {
    call.sent = true;
    const cancel = member.call(
      path,
      message,
      metadata['reknit-keyspace'] ?? 'default',
      (answer) => later(() => call.settle(outcomeOf(answer))),
      () => later(() => call.settle(BROKEN)),
      timeoutMs,
      metadata,
    );
    if (cancel === undefined) later(() => call.settle(REFUSED));
    else call.onCancel = () => later(cancel);
  });
}

/** Sends one message over a stream and waits for its one answer. */
function exchange(
  { world, prng, supervisedMembers }: AgentContext,
  { endpoint, path, message, metadata }: CallRequest,
  call: Call,
): void {
  const { member } = supervisedMembers.find(({ name }) => name === nameAt(endpoint))!;
  call.sent = true;
  const stream = new SimulatedStream({
    world,
    prng,
    machine: member.machine,
    metadata: (name) => metadata[name],
    client: {
      onMessage: (response) => {
        stream.cancel();
        call.settle({ kind: 'response', message: response });
      },
      onClose: (failure) => call.settle(failure === undefined ? BROKEN : outcomeOf(failure)),
    },
  });
  call.onCancel = () => stream.cancel();
  stream.connect(() => member.accept(path, stream));
  stream.send(message);
}
