import { ByteReader, ByteWriter, utf8Encode } from '@reknit/base';
import type { NodeId } from '@reknit/consensus';
import { createPutRequest } from '@reknit/etcd-api';
import { type KeySpace, memoryPagesHome, openKeySpace } from '@reknit/mvcc';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Snapshots } from '../../src/group/snapshots.js';

const SENDER = 'b' as NodeId;

/** At entry 5, and promised a state at 8 at least. */
function receiver(): { readonly space: KeySpace; readonly snapshots: Snapshots; readonly seen: string[] } {
  const space = openKeySpace(memoryPagesHome(), { branch: '0000000000000001' });
  space.end({ branch: '0000000000000001', epoch: 1, index: 5, round: 1 });
  const seen: string[] = [];
  const snapshots = new Snapshots(space, {
    roundIn: () => 0,
    flushSoon: () => undefined,
    request: () => undefined,
    pause: (_bytes, _rate, then) => then(),
    acknowledge: () => void seen.push('acknowledged'),
    beforeInstall: () => void seen.push('installing'),
    installed: () => void seen.push('installed'),
    failed: (_cause, isUsual) => void seen.push(isUsual ? 'too early' : 'failed'),
  });
  snapshots.fetch(SENDER, 8, 0);
  return { space, snapshots, seen };
}

/** Of the first transfer. */
function firstPiece(branch: string, index: number, last?: 'and last'): ByteReader {
  const piece = new ByteWriter().u32(1).u32(0);
  piece.string(branch).u32(1).u64(index).u64(1).u64(1);
  piece.bool(last !== undefined).bytes(new Uint8Array(0));
  return new ByteReader(piece.copy());
}

describe('a snapshot', () => {
  it.each([
    ['of another branch', '00000000000000ff', 9, 'failed'],
    ['that is behind the state here', '0000000000000001', 4, 'too early'],
    ['that is where the state here is', '0000000000000001', 5, 'too early'],
    ['that is older than was offered', '0000000000000001', 7, 'too early'],
  ])('%s is not begun', (_, branch, index, outcome) => {
    const { space, snapshots, seen } = receiver();
    snapshots.onPiece(SENDER, firstPiece(branch, index, 'and last'), 0);
    expect(seen).toEqual([outcome]);
    expect(space.applied.index).toBe(5);
  });

  it('that this state has passed when the last piece comes is dropped', () => {
    const { space, snapshots, seen } = receiver();
    snapshots.onPiece(SENDER, firstPiece('0000000000000001', 9), 0);
    space.end({ branch: '0000000000000001', epoch: 1, index: 9, round: 1 });
    const last = new ByteWriter().u32(1).u32(1).bool(true).bytes(new Uint8Array(0));
    snapshots.onPiece(SENDER, new ByteReader(last.copy()), 0);
    expect(seen).toEqual(['acknowledged', 'acknowledged', 'failed']);
    expect(space.applied.index).toBe(9);
  });
});

const RECEIVER = 'a' as NodeId;
const BRANCH = '0000000000000001';
const KEYS = 60;
/** In which the sender is. */
const ROUND = 4;
const atOnce = (run: () => void): void => run();
/** What a receiver may hold in memory. */
const PIECES_UNDER_WAY = 36;

/** Two ends and what travels between them, in order; whoever drops from a queue breaks the link there. */
class Transfer {
  readonly requests: Uint8Array[] = [];
  readonly pieces: Uint8Array[] = [];
  readonly acknowledgements: Uint8Array[] = [];
  readonly outcomes: string[] = [];
  readonly target: KeySpace;
  readonly #source: KeySpace;
  readonly #receiver: Snapshots;
  #sender: Snapshots;
  piecesSent = 0;
  now = 0;

  /** @param schedule of the receiver's disk */
  constructor(source: KeySpace, schedule: (run: () => void) => void = atOnce) {
    this.#source = source;
    this.target = openKeySpace(memoryPagesHome({ schedule }), { branch: BRANCH });
    this.#sender = this.#end(source);
    this.#receiver = this.#end(this.target);
    this.#receiver.fetch(SENDER, 1, this.now);
  }

  /** Until nothing moves any more. */
  flow(steps = Number.POSITIVE_INFINITY): void {
    for (let step = 0; step < steps && this.#move(); step++);
  }

  breakLink(): void {
    for (const queue of [this.requests, this.pieces, this.acknowledgements]) queue.length = 0;
  }

  mendLink(): void {
    this.#sender.onPeerUp(RECEIVER, this.now);
    this.#receiver.onPeerUp(SENDER, this.now);
  }

  restartSender(): void {
    this.#sender.close();
    this.#sender = this.#end(this.#source);
  }

  pass(time: number): void {
    this.now += time;
    this.#sender.tick(this.now);
    this.#receiver.tick(this.now);
  }

  wait(seconds: number): void {
    for (let left = seconds; left > 0; left--) {
      this.pass(1000);
      this.flow();
    }
  }

  get keptFrom(): number {
    return this.#sender.keptFrom;
  }

  answerRequest(request = this.requests.shift()!): void {
    const from = new ByteReader(request);
    this.#sender.onRequest(RECEIVER, from.u32(), from.u32(), this.now);
  }

  #move(): boolean {
    const [request, piece, acknowledgement] = [this.requests.shift(), this.pieces.shift(), this.acknowledgements.shift()];
    const reader = (bytes: Uint8Array): ByteReader => new ByteReader(bytes);
    if (request !== undefined) this.answerRequest(request);
    if (piece !== undefined) this.#receiver.onPiece(SENDER, reader(piece), this.now);
    if (acknowledgement !== undefined) {
      const from = reader(acknowledgement);
      this.#sender.onAcknowledged(RECEIVER, from.u32(), from.u32(), this.now);
    }
    return request !== undefined || piece !== undefined || acknowledgement !== undefined;
  }

  #end(space: KeySpace): Snapshots {
    return new Snapshots(space, {
      roundIn: (epoch) => (epoch === 1 ? ROUND : 0),
      matched: () => undefined,
      flushSoon: () => undefined,
      request: (_to, transfer, piece) => void this.requests.push(new ByteWriter().u32(transfer).u32(piece).copy()),
      connect: () => ({
        send: (write) => {
          this.piecesSent++;
          const writer = new ByteWriter();
          write(writer);
          this.pieces.push(writer.copy());
        },
        close: () => undefined,
      }),
      pause: (_bytes, _rate, then) => then(),
      acknowledge: (_to, transfer, piece) => void this.acknowledgements.push(new ByteWriter().u32(transfer).u32(piece).copy()),
      beforeInstall: () => undefined,
      installed: (_position, heard) => void this.outcomes.push(heard === ROUND ? 'installed' : `of round ${heard}`),
      failed: (cause) => void this.outcomes.push(cause),
    });
  }
}

/** Four keys fill a piece. */
function largeSpace(keys = KEYS): KeySpace {
  const space = openKeySpace(memoryPagesHome({ schedule: atOnce }), { branch: BRANCH });
  const value = new Uint8Array(64 * 1024);
  for (let key = 0; key < keys; key++) space.put(createPutRequest({ key: utf8Encode(`key ${key}`), value }));
  space.end({ branch: BRANCH, epoch: 1, index: 7, round: 1 });
  space.flush(() => undefined);
  return space;
}

describe('a transfer', () => {
  const source = largeSpace();
  const whole = new Transfer(source);
  whole.flow();
  const pieces = whole.piecesSent;

  it('takes its pieces once when nothing is lost', () => {
    expect(whole.outcomes).toEqual(['installed']);
    expect(whole.target.applied).toEqual(source.applied);
    expect(pieces).toBeGreaterThan(10);
  });

  it('goes on where it stood when its link broke: only what was under way is sent again', () => {
    for (let step = 1; step < pieces; step += 3) {
      const transfer = new Transfer(source);
      transfer.flow(step);
      transfer.breakLink();
      transfer.mendLink();
      transfer.flow();
      expect(transfer.outcomes, `broken after ${step} steps`).toEqual(['installed']);
      expect(transfer.piecesSent).toBeLessThanOrEqual(pieces + 4);
    }
  });

  const slowLinks = [1300, 2500, 4500].flatMap((time) => [[time, 0] as const, [time, 5] as const]);
  it.each(slowLinks)('ends, and repeats little, if a piece takes %i ms after %i fast ones', (time, fast) => {
    const transfer = new Transfer(source);
    transfer.flow(fast);
    const onTheLink = transfer.pieces.splice(0);
    for (let now = 100; now < 200_000 && transfer.outcomes.length === 0; now += 100) {
      transfer.pass(100);
      do {
        transfer.flow(1);
        onTheLink.push(...transfer.pieces.splice(0));
      } while (transfer.requests.length + transfer.acknowledgements.length > 0);
      if (now % time === 0) transfer.pieces.push(...onTheLink.splice(0, 1));
    }
    expect(transfer.outcomes).toEqual(['installed']);
    expect(transfer.piecesSent).toBeLessThan(2.5 * pieces);
  });

  it('begins anew with a sender that has forgotten it', () => {
    const transfer = new Transfer(source);
    transfer.flow(8);
    transfer.breakLink();
    transfer.restartSender();
    transfer.mendLink();
    transfer.flow();
    expect(transfer.outcomes).toEqual(['installed']);
    expect(transfer.target.applied).toEqual(source.applied);
  });

  it('does not join the rest of a new snapshot to the start of an old one', () => {
    const transfer = new Transfer(source);
    transfer.flow(12);
    transfer.breakLink();
    transfer.restartSender();
    transfer.mendLink();
    transfer.answerRequest();
    transfer.pieces.shift();
    const sent = transfer.piecesSent;
    transfer.flow();
    expect([transfer.outcomes, transfer.piecesSent]).toEqual([[], sent]);
  });

  it('asks again for what was lost without a sign', () => {
    const transfer = new Transfer(source);
    transfer.flow(5);
    transfer.pieces.shift();
    transfer.flow();
    expect(transfer.outcomes).toEqual([]);
    transfer.pass(1001);
    transfer.flow();
    expect(transfer.outcomes).toEqual(['installed']);
  });

  it('ends in the state of its source, or not at all, however often its link breaks and its sender restarts', async () => {
    const faults = fc.array(fc.tuple(fc.integer({ min: 1, max: 25 }), fc.constantFrom('break', 'restart', 'wait')), {
      maxLength: 8,
    });
    await fc.assert(
      fc.property(faults, (each) => {
        const transfer = new Transfer(source);
        for (const [steps, fault] of each) {
          transfer.flow(steps);
          if (fault === 'wait') transfer.pass(700);
          else transfer.breakLink();
          if (fault === 'restart') transfer.restartSender();
          transfer.mendLink();
        }
        transfer.flow();
        expect(transfer.outcomes).toEqual(['installed']);
        expect(transfer.target.applied).toEqual(source.applied);
      }),
      { numRuns: 15 },
    );
  });

  it('stays a bounded way ahead of the disk, and keeps the sender and its log while each write takes half a minute', () => {
    const writes: (() => void)[] = [];
    const transfer = new Transfer(largeSpace(4 * 40), (run) => void writes.push(run));
    transfer.flow();
    expect(transfer.piecesSent).toBe(PIECES_UNDER_WAY);
    while (writes.length > 0) {
      transfer.wait(30);
      expect(transfer.keptFrom).toBe(7);
      writes.shift()!();
      transfer.flow();
    }
    expect(transfer.outcomes).toEqual(['installed']);
    expect(transfer.piecesSent).toBe(42);
  });

  it('does not keep the log of the sender for a disk that hangs', () => {
    const transfer = new Transfer(source, () => undefined);
    transfer.flow();
    transfer.wait(140);
    expect(transfer.keptFrom).toBe(Number.POSITIVE_INFINITY);
  });

  it('is given up when nothing more arrives', () => {
    const transfer = new Transfer(source);
    transfer.flow(5);
    transfer.breakLink();
    transfer.pass(5001);
    expect(transfer.outcomes).toEqual(['no piece arrived in time']);
  });
});

describe('the pieces of a transfer', () => {
  function watched() {
    const space = largeSpace();
    const source = space.snapshot();
    const [asked, read, recycled] = [[] as number[], [] as unknown[], [] as number[]];
    space.snapshot = () => ({
      position: source.position,
      bytes: source.bytes,
      close: () => source.close(),
      recycle: (piece) => recycled.push(read.indexOf(piece)),
      read: (bytes, done) => {
        asked.push(bytes / 1024);
        read.push(source.next(bytes));
        done(read.at(-1));
      },
    });
    return { transfer: new Transfer(space), asked, recycled };
  }

  it.each([
    [1024, 1],
    [256, 100],
  ])('grow to %i KiB if one takes %i ms', (largest, time) => {
    const { transfer, asked } = watched();
    for (let step = 0; step < 40; step++) {
      transfer.pass(time);
      transfer.flow(1);
    }
    expect([transfer.outcomes, asked[0], Math.max(...asked)]).toEqual([['installed'], 256, largest]);
  });

  it('are recycled once they are acknowledged, unless a repetition may still be on its way', () => {
    const { transfer, recycled } = watched();
    transfer.flow(1);
    expect(recycled).toEqual([]);
    transfer.breakLink();
    transfer.mendLink();
    transfer.flow();
    expect([transfer.outcomes, recycled]).toEqual([['installed'], [4, 5, 6, 7, 8, 9]]);
  });
});
