/**
 * HOT PATH. Increments of which another primary is the lead. It does them, and answers with what the keys hold then; this node
 * writes that to the other replicas: see `increments-together.ts`.
 */
import type { Failure } from '../../failure.js';
import type { ObjectBytes } from '../../version/codec.js';
import { highestCounter, siblingsOffset, siblingValue } from '../../version/encoded.js';
import { MalformedFields } from '../../wire/byte-fields.js';
import type { Peer, ReplyHandler } from '../../wire/peer.js';
import { isCounter } from '../changes/increment.js';
import type { Coordination } from '../coordination.js';
import { refusesTime } from '../copies/impossible-time.js';
import { PutOperation } from '../copies/put.js';
import { putGroup } from '../copies/put-together.js';
import type { RowPut } from '../copies/row-put.js';
import { encodeStamp, mayBeginForMs } from './forward-stamp.js';
import { decodeAnswers, encodeIncrements, type IncrementRow } from './increment-rows.js';
import type { IncrementStep, WaitingIncrement } from './increment-step.js';

interface Done {
  readonly waiting: WaitingIncrement;
  readonly object: ObjectBytes;
}

export class ForwardedIncrements implements ReplyHandler {
  readonly #node: Coordination;
  readonly #step: IncrementStep;
  readonly #lead: Peer;
  readonly #sent: WaitingIncrement[] = [];
  #sentUs = 0;

  constructor(node: Coordination, step: IncrementStep, lead: Peer) {
    this.#node = node;
    this.#step = step;
    this.#lead = lead;
  }

  start(): void {
    const { counters, forwarding, hybridClock, replica, world, writes } = this.#node;
    const nowMs = world.clock.nowMs();
    const rows: IncrementRow[] = [];
    const others: WaitingIncrement[] = [];
    for (const waiting of this.#step.waiting) {
      const { address, change } = waiting;
      const held = replica.serves(address.partition) ? replica.peek(address) : undefined;
      if (held === undefined || held === null || !isCounter(held, nowMs)) {
        others.push(waiting);
        continue;
      }
      writes.begin(0);
      this.#sent.push(waiting);
      rows.push({ address, by: Number(change.by.units), held });
    }
    if (rows.length > 0) {
      counters.forwarded += rows.length;
      this.#sentUs = world.clock.monotonicUs();
      const { process, withinMs } = forwarding;
      const stamp = encodeStamp({ process, sentUs: this.#sentUs, withinMs });
      this.#lead.forward(this, encodeIncrements(stamp, hybridClock.next(), rows));
    }
    for (const other of others) other.runAlone();
  }

  forwardReplied(peer: Peer, body: Buffer): void {
    let objects: readonly (ObjectBytes | undefined)[];
    try {
      objects = decodeAnswers(Buffer.from(body), this.#sent.length);
    } catch (error) {
      if (!(error instanceof MalformedFields)) throw error;
      this.#node.world.log.error({ peer: peer.id, reason: error.message }, 'forwarded increments were answered badly');
      this.#fail(`the coordinator's answer was malformed: ${error.message}`);
      return;
    }
    const done: Done[] = [];
    const others: WaitingIncrement[] = [];
    for (let i = 0; i < objects.length; i++) {
      const waiting = this.#sent[i];
      const object = objects[i];
      this.#node.writes.end(0);
      if (object === undefined) others.push(waiting);
      else if (refusesTime(this.#node, highestCounter(object), 'forwarded increments')) answer(waiting, object);
      else done.push({ waiting, object });
    }
    if (done.length > 0) this.#replicate(done);
    for (const other of others) other.runAlone();
  }

  failed(peer: Peer, reason: 'unreachable' | 'timeout' | 'refused'): void {
    if (reason === 'refused') {
      for (const waiting of this.#sent) {
        this.#node.writes.end(0);
        waiting.runAlone();
      }
      return;
    }
    const { clock, timers } = this.#node.world;
    const fail = (): void => this.#fail(`the coordinator became unreachable (${reason})`);
    // Until then the other node may still begin them. Clients must not be answered before.
    const leftMs = mayBeginForMs(clock, peer, this.#sentUs, this.#node.forwarding.withinMs);
    if (leftMs <= 0) fail();
    else timers.after(Math.ceil(leftMs) + 1, fail);
  }

  putReplied(): void {
    throw new Error('forwarded increments were answered as a put');
  }

  getReplied(): void {
    throw new Error('forwarded increments were answered as a get');
  }

  /** Done twice they would be wrong. So nobody else is asked. */
  #fail(reason: string): void {
    for (const waiting of this.#sent) {
      this.#node.writes.end(0);
      waiting.ended({ code: 'OutcomeUnknown', reason }, undefined, undefined);
    }
  }

  /** Writes what the lead has made to the other replicas. */
  #replicate(done: readonly Done[]): void {
    const { hybridClock } = this.#node;
    // A later result of a key includes the earlier ones.
    const rows = new Map<string, RowPut>();
    for (const { waiting, object } of done) {
      hybridClock.observe(highestCounter(object));
      const { address } = waiting;
      rows.set(address.name, { address, context: undefined, written: [], made: object });
    }
    const { keyspace, placement } = this.#step;
    const all = [...rows.values()];
    const needed = Math.min(keyspace.w, placement.n);
    const answerOne = ({ waiting, object }: Done, failure: Failure | undefined): void => {
      // Whatever has failed here, the increment has taken effect there.
      if (failure === undefined) answer(waiting, object);
      else waiting.ended({ code: 'WriteQuorumNotMet', answered: 1, needed, attempted: true }, undefined, undefined);
    };
    const ended = (failure: Failure | undefined): void => {
      for (const each of done) answerOne(each, failure);
    };
    if (putGroup(this.#node, keyspace, placement, all, ended, this.#lead.id)) return;
    // A key has left memory.
    for (const each of done) {
      new PutOperation(this.#node, each.waiting.address, undefined, [], each, answerOne)
        .replicating(each.object)
        .heldBy(this.#lead.id)
        .start();
    }
  }
}

function answer(waiting: WaitingIncrement, object: ObjectBytes): void {
  waiting.ended(undefined, siblingValue(object, siblingsOffset(object)), object);
}
