/**
 * HOT PATH. Gets of several keys that one client asks for at once. Each other replica is asked once for all keys that it shall
 * read: a question with their fingerprints (`same-versions.ts`). Where it holds the same version, two replicas have been read.
 *
 * Whatever is not that simple is read by a `GetOperation` of its own: a key of which the other replica holds something else, and all
 * of them if it fails or is late.
 */

import type { KeyspaceRow } from '../keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../version/codec.js';
import { siblingCount } from '../version/encoded.js';
import type { Peer, ReplyHandler } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';
import { GetOperation, type ReadDone } from './get.js';
import type { Hedgeable } from './hedge.js';
import { anyPrimary } from './replica-choice.js';
import { encodeSameQuestion, type HeldVersion, isSame } from './same-versions.js';

/** A replica is asked for so many keys at once. Their question is far shorter than a frame. */
const KEYS_MAX = 512;

interface Getting<T> extends HeldVersion {
  readonly object: ObjectBytes | null;
  readonly keyspace: KeyspaceRow;
  readonly state: T;
}

/** Collects the gets of one request. */
export class GetsTogether<T> {
  readonly #node: ReadDependencies;
  readonly #done: ReadDone<T>;
  readonly #questions: Question<T>[] = [];
  readonly #nowUs: number;

  constructor(node: ReadDependencies, done: ReadDone<T>) {
    this.#node = node;
    this.#done = done;
    this.#nowUs = node.world.clock.monotonicUs();
  }

  /** Adds a get. `done` gets `state`, after `start`. Returns false if it needs an operation of its own. */
  takes(address: Address, keyspace: KeyspaceRow, placement: Placement, state: T): boolean {
    const { leads, replica } = this.#node;
    if (!placement.isPrimary || !leads.areAllWhole || Math.min(keyspace.r, placement.n) !== 2) return false;
    if (!replica.serves(address.partition)) return false;
    const object = replica.peek(address);
    if (object === undefined) return false;
    const question = this.#questionFor(placement);
    if (question === undefined) return false;
    const fingerprint = object === null ? 0 : replica.fingerprint(address, object);
    question.gets.push({ address, fingerprint, object, keyspace, state });
    return true;
  }

  start(): void {
    for (const question of this.#questions) question.ask();
  }

  /** A question to one of the other primaries: one that is asked already, or that which will probably answer first. */
  #questionFor(placement: Placement): Question<T> | undefined {
    const { targets, n } = placement;
    for (const question of this.#questions) {
      if (question.gets.length >= KEYS_MAX) continue;
      for (let place = 0; place < n; place++) if (targets[place].peer === question.peer) return question;
    }
    const peer = targets[anyPrimary(placement, this.#nowUs)]?.peer;
    if (peer === undefined) return undefined;
    const question = new Question(this.#node, peer, this.#done, this.#nowUs);
    this.#questions.push(question);
    return question;
  }
}

class Question<T> implements ReplyHandler, Hedgeable {
  readonly gets: Getting<T>[] = [];
  readonly #node: ReadDependencies;
  readonly #done: ReadDone<T>;
  readonly #startedUs: number;
  #ended = false;

  constructor(
    node: ReadDependencies,
    readonly peer: Peer,
    done: ReadDone<T>,
    startedUs: number,
  ) {
    this.#node = node;
    this.#done = done;
    this.#startedUs = startedUs;
  }

  ask(): void {
    this.peer.query(this, encodeSameQuestion(this.gets));
    if (!this.#ended) this.#node.hedges.add(this, this.peer, this.#startedUs);
  }

  forwardReplied(_peer: Peer, body: Buffer): void {
    if (this.#ended) return;
    this.#ended = true;
    const { counters, getLatency, replica, world } = this.#node;
    const us = world.clock.monotonicUs() - this.#startedUs;
    for (let i = 0; i < this.gets.length; i++) {
      const get = this.gets[i];
      if (!isSame(body, i)) {
        this.#readAlone(get);
        continue;
      }
      // It may have been flushed since it was asked for.
      const object = get.object === null ? undefined : replica.survivorsOf(get.address.db, get.object);
      counters.coordinated_gets++;
      counters.sawVersions(object === undefined ? 0 : siblingCount(object));
      getLatency.record(us);
      this.#done(get.state, undefined, object);
    }
  }

  failed(): void {
    this.#readAll();
  }

  late(): void {
    this.#readAll();
  }

  putReplied(): void {
    throw new Error('a question was answered as a put');
  }

  getReplied(): void {
    throw new Error('a question was answered as a get');
  }

  #readAll(): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const get of this.gets) this.#readAlone(get);
  }

  #readAlone({ address, state, keyspace }: Getting<T>): void {
    new GetOperation(this.#node, address, state, this.#done, keyspace).start();
  }
}
