/**
 * HOT PATH (`isRecalling` and the write listener). A replica's side of read leases. When it stores a write that has
 * bypassed a lease's holder, it recalls the lease, and confirms nothing in that partition until the lease has ended.
 */
import { tryDecode } from '../../bytes/byte-fields.js';
import { decode, encode, U32 } from '../../bytes/codecs.js';
import type { Keyspaces } from '../../placement/keyspaces/keyspaces.js';
import type { Timer } from '../../ports/timers.js';
import type { World } from '../../ports/world.js';
import { type Address, isElement } from '../../ring/address.js';
import type { NodeId } from '../../ring/ring.js';
import type { Partition } from '../../ring/slots.js';
import type { KeyWritten } from '../../storage/replica/record-writer.js';
import type { Replica } from '../../storage/replica/replica.js';
import { INCARNATION_BYTES, readActor } from '../../versioning/actor.js';
import { siblingCount, siblingEnd, siblingsOffset } from '../../versioning/encoded.js';
import { SWEEPER } from '../../versioning/merging/row-entries.js';
import { isStagingActor } from '../../versioning/staged-rows.js';
import type { Peer } from '../../wire/peer.js';
import { queryPeer } from '../../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../../wire/queries.js';
import {
  allowsLeases,
  LEASE_REQUEST,
  leaseId,
  parseLeaseId,
  RECALLED,
  REFUSED_LEASES,
  type RootOf,
  rulesOf,
} from './lease-messages.js';
import { GRANT_MS, IDLE_MS } from './limits.js';

export interface GrantDependencies {
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly replica: Pick<Replica, 'onKeyWritten'>;
  readonly keyspaces: Keyspaces;
  readonly peers: { get(id: NodeId): Peer | undefined };
  readonly counters: { lease_recalls: number };
  readonly rootOf: RootOf;
}

/** It outlives `untilUs`, and so proves that no write has bypassed the holder since their replicas were compared. */
interface Grant {
  readonly holder: NodeId;
  /** The start of the holder's actors, as a number. */
  readonly incarnation: number;
  untilUs: number;
}

interface Recalls {
  count: number;
  readonly waiters: (() => void)[];
}

export class LeaseGrants {
  /** By lease id. */
  readonly #grants = new Map<number, Grant>();
  readonly #recalls = new Map<Partition, Recalls>();
  /** Defined while a grant of this node's previous process may be in force. */
  #startupWaiters: (() => void)[] | undefined;
  readonly #rules: number;
  #sweep: Timer | undefined;
  #isStopped = false;

  constructor(private readonly deps: GrantDependencies) {
    this.#rules = rulesOf(deps.keyspaces);
  }

  /** Call before this node serves its peers, if it has run before. */
  awaitForgottenGrants(): void {
    if (!this.deps.keyspaces.rows().some(allowsLeases)) return;
    const waiters: (() => void)[] = [];
    this.#startupWaiters = waiters;
    this.deps.world.timers.after(GRANT_MS, () => {
      this.#startupWaiters = undefined;
      for (const resume of waiters) resume();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#sweep?.stop();
  }

  /** HOT PATH. False if no partition is affected, which is nearly always. */
  get isRecallingAny(): boolean {
    return this.#recalls.size > 0 || this.#startupWaiters !== undefined;
  }

  /** HOT PATH. Whether this replica may have a version in the partition that the holder of a lease would miss. */
  isRecalling(partition: Partition): boolean {
    return this.isRecallingAny && this.#waitersOf(partition) !== undefined;
  }

  /** Calls `confirm` once no lease on these keys is being recalled, which may be at once. */
  afterRecalls(addresses: readonly Address[], confirm: () => void): void {
    const recalled = addresses.find(({ partition }) => this.isRecalling(partition));
    if (recalled === undefined) confirm();
    else this.#waitersOf(recalled.partition)?.push(() => this.afterRecalls(addresses, confirm));
  }

  /** Serves `QUERY_KIND.lease`. */
  readonly answer: QueryResponder = (holder, body, respond) => {
    const { rootOf, world } = this.deps;
    const request = tryDecode(() => decode(LEASE_REQUEST, body));
    if (request?.rules !== this.#rules || this.#isStopped) return respond(Buffer.alloc(0));
    const nowUs = world.clock.monotonicUs();
    const untilUs = this.grantEndUs(nowUs);
    const incarnation = incarnationAt(request.incarnation, 0);
    const isOwn = (grant: Grant): boolean => grant.holder === holder && grant.incarnation === incarnation;
    const refused: number[] = [];
    for (const id of request.extended) {
      const grant = this.#grants.get(id);
      if (grant !== undefined && isOwn(grant)) grant.untilUs = untilUs;
      else refused.push(id);
    }
    for (const { id, root } of request.wanted) {
      const [n, partition] = parseLeaseId(id);
      const earlier = this.#grants.get(id);
      const isFree =
        (earlier === undefined || isOwn(earlier) || earlier.untilUs <= nowUs) && !this.isRecalling(partition);
      if (isFree && rootOf(n, partition)?.equals(root)) this.#grants.set(id, { holder, incarnation, untilUs });
      else refused.push(id);
    }
    this.#observeWrites();
    respond(encode(REFUSED_LEASES, refused));
  };

  /** When a grant that is given at `nowUs` ends. */
  grantEndUs(nowUs: number): number {
    return nowUs + GRANT_MS * 1000;
  }

  /**
   * HOT PATH. A version under the holder's actor was either stored there first, or written under a lock that the holder
   * keeps until it has the version.
   */
  bypasses({ incarnation }: Grant, record: Buffer): boolean {
    return siblingCount(record) !== 1 || incarnationAt(record, siblingsOffset(record)) !== incarnation;
  }

  #waitersOf(partition: Partition): (() => void)[] | undefined {
    return this.#startupWaiters ?? this.#recalls.get(partition)?.waiters;
  }

  #observeWrites(): void {
    const { replica, world } = this.deps;
    if (this.#sweep !== undefined) return;
    replica.onKeyWritten('lease grants', this.#written);
    this.#sweep = world.timers.every(IDLE_MS, () => {
      const idleUs = world.clock.monotonicUs() - IDLE_MS * 1000;
      for (const [id, { untilUs }] of this.#grants) if (untilUs < idleUs) this.#grants.delete(id);
      if (this.#grants.size > 0) return;
      replica.onKeyWritten('lease grants', undefined);
      this.#sweep?.stop();
      this.#sweep = undefined;
    });
  }

  readonly #written: KeyWritten = (row, isSameVersion, record) => {
    if (isSameVersion) return;
    const keyspace = this.deps.keyspaces.ofRow(row);
    const id = leaseId(keyspace.n, row.partition);
    const grant = this.#grants.get(id);
    if (grant === undefined || !allowsLeases(keyspace)) return;
    if (!(isElement(row) ? elementBypasses(grant, record) : this.bypasses(grant, record))) return;
    this.#grants.delete(id);
    void this.#recall(id, row.partition, grant);
  };

  async #recall(id: number, partition: Partition, { holder, untilUs }: Grant): Promise<void> {
    const { counters, peers, world } = this.deps;
    if (world.clock.monotonicUs() >= untilUs) return;
    counters.lease_recalls++;
    const recalls = this.#recalls.get(partition) ?? { count: 0, waiters: [] };
    this.#recalls.set(partition, recalls);
    recalls.count++;
    // The listener runs in the middle of a write.
    await undefined;
    const peer = peers.get(holder);
    await this.#whenEnded(untilUs, peer && queryPeer(peer, QUERY_KIND.recall, encode(U32, id)));
    if (--recalls.count > 0) return;
    this.#recalls.delete(partition);
    for (const resume of recalls.waiters) resume();
  }

  /** A lost link proves nothing, because the holder may not have noticed it. */
  #whenEnded(untilUs: number, response: Promise<Buffer | string> | undefined): Promise<void> {
    const { clock, timers } = this.deps.world;
    return new Promise((resolve) => {
      let timer: Timer | undefined;
      const check = (): void => {
        const leftUs = untilUs - clock.monotonicUs();
        if (leftUs <= 0) resolve();
        else timer = timers.after(Math.ceil(leftUs / 1000), check);
      };
      check();
      void response?.then((reply) => {
        if (typeof reply === 'string' || !reply.equals(RECALLED)) return;
        timer?.stop();
        resolve();
      });
    });
  }
}

/** HOT PATH. Staged rows appear only with a new header, and the sweep removes only rows that are hidden already. */
function elementBypasses({ incarnation }: Grant, record: Buffer): boolean {
  for (let left = siblingCount(record), at = siblingsOffset(record); left > 0; left--, at = siblingEnd(record, at)) {
    if (incarnationAt(record, at) === incarnation) continue;
    const actor = readActor(record, at);
    if (actor !== SWEEPER && !isStagingActor(actor)) return true;
  }
  return false;
}

function incarnationAt(bytes: Buffer, offset: number): number {
  return bytes.readUIntLE(offset, INCARNATION_BYTES);
}
