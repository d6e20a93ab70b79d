/**
 * HOT PATH. Reads several keys for one client request. Each other replica gets one request with the fingerprints of all
 * keys that it is to check (`same-versions.ts`). If it has the same version of a key, two replicas have been read.
 *
 * Every other case falls back to a `GetOperation` per key: one whose version differs, and all of them if the replica
 * fails or is late.
 */

import type { KeyspaceRow } from '../placement/keyspaces/keyspaces.js';
import type { Placement } from '../placement/placement.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { siblingCount, versionFingerprint } from '../versioning/encoded.js';
import type { Peer, QueryHandler } from '../wire/peer.js';
import type { ReadDependencies } from './dependencies.js';
import { GetOperation, type ReadDone } from './get.js';
import type { Hedgeable } from './hedge.js';
import { holdersWanted, readersWanted } from './linearizable.js';
import { anyPrimary } from './replica-choice.js';
import { encodeSameVersions, type HeldVersion, isSame } from './same-versions.js';

/** Maximum keys per request, which keeps it far shorter than a frame. */
const KEYS_MAX = 512;

interface PendingGet<T> extends HeldVersion {
  readonly object: ObjectBytes | null;
  readonly keyspace: KeyspaceRow;
  readonly state: T;
}

/** Collects the gets of one request. */
export class MultiGet<T> {
  readonly #checks: VersionCheck<T>[] = [];
  readonly #nowUs: number;

  constructor(
    private readonly node: ReadDependencies,
    private readonly done: ReadDone<T>,
  ) {
    this.#nowUs = node.world.clock.monotonicUs();
  }

  /**
   * Adds a get, whose result is passed to `done` with `state` after `start`. Returns false if the key needs its own
   * `GetOperation`.
   */
  tryAdd(address: Address, keyspace: KeyspaceRow, placement: Placement, state: T): boolean {
    const { leaders, replica } = this.node;
    if (!placement.isPrimary || !leaders.areAllCaughtUp || readersWanted(keyspace, placement) !== 2) return false;
    if (holdersWanted(keyspace, placement) > 2 || !replica.serves(address.partition)) return false;
    if (this.node.quorumChanges.affect(address)) return false;
    const object = replica.peek(address);
    if (object === undefined) return false;
    const check = this.#checkFor(placement);
    if (check === undefined) return false;
    const fingerprint = object === null ? 0 : replica.fingerprint(address, object);
    check.gets.push({ address, fingerprint, object, keyspace, state });
    return true;
  }

  start(): void {
    for (const check of this.#checks) check.send();
  }

  /**
   * Chooses the primary that checks a key. Prefers one that already has a pending request, then the one expected to
   * respond first.
   */
  #checkFor(placement: Placement): VersionCheck<T> | undefined {
    const { targets, n } = placement;
    for (const check of this.#checks) {
      if (check.gets.length >= KEYS_MAX) continue;
      for (let position = 0; position < n; position++) if (targets[position].peer === check.peer) return check;
    }
    const peer = targets[anyPrimary(placement, this.#nowUs)]?.peer;
    if (peer === undefined) return undefined;
    const check = new VersionCheck(this.node, peer, this.done, this.#nowUs);
    this.#checks.push(check);
    return check;
  }
}

class VersionCheck<T> implements QueryHandler, Hedgeable {
  readonly gets: PendingGet<T>[] = [];
  #ended = false;

  constructor(
    private readonly node: ReadDependencies,
    readonly peer: Peer,
    private readonly done: ReadDone<T>,
    private readonly startedUs: number,
  ) {}

  send(): void {
    this.peer.query(this, encodeSameVersions(this.gets));
    if (!this.#ended) this.node.hedges.add(this, this.peer, this.startedUs);
  }

  forwardReplied(_peer: Peer, body: Buffer): void {
    if (this.#ended) return;
    this.#ended = true;
    const { counters, getLatency, replica, world } = this.node;
    const us = world.clock.monotonicUs() - this.startedUs;
    for (let i = 0; i < this.gets.length; i++) {
      const get = this.gets[i];
      // A write may have overwritten the local record in place.
      if (!isSame(body, i) || (get.object !== null && versionFingerprint(get.object) !== get.fingerprint)) {
        this.#readSeparately(get);
        continue;
      }
      // The database may have been flushed since the request was sent.
      const object = get.object === null ? undefined : replica.survivorsOf(get.address.db, get.object);
      counters.coordinated_gets++;
      counters.recordVersions(object === undefined ? 0 : siblingCount(object));
      getLatency.record(us);
      this.done(get.state, undefined, object);
    }
  }

  late(): void {
    this.failed();
  }

  failed(): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const get of this.gets) this.#readSeparately(get);
  }

  #readSeparately({ address, state, keyspace }: PendingGet<T>): void {
    new GetOperation(this.node, address, state, this.done, keyspace).start();
  }
}
