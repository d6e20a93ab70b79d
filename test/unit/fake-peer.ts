import assert from 'node:assert/strict';
import { FieldReader } from '../../cluster/bytes/byte-fields.js';
import type { PeerSet } from '../../cluster/membership/peers.js';
import { type BatchVerdict, decodeBatch, VERDICTS } from '../../cluster/quorum/batches/batch-message.js';
import type { Address } from '../../cluster/ring/address.js';
import type { NodeId } from '../../cluster/ring/ring.js';
import type { ActorId } from '../../cluster/versioning/actor.js';
import { decodeObject, type ObjectBytes } from '../../cluster/versioning/codec.js';
import type { RowGroup } from '../../cluster/versioning/row-group.js';
import { decodeStamp, STAMP_BYTES } from '../../cluster/wire/forward-stamp.js';
import type { Peer, ReplyHandler } from '../../cluster/wire/peer.js';
import { QUERY_KIND } from '../../cluster/wire/queries.js';
import { VERSION_MAX } from '../../cluster/wire/versions.js';

type FailReason = 'unreachable' | 'timeout' | 'refused';

/** A request sent to a fake peer. The test responds to it once. */
class Sent {
  #answered = false;

  constructor(
    protected readonly handler: ReplyHandler,
    protected readonly peer: Peer,
  ) {}

  get isAnswered(): boolean {
    return this.#answered;
  }

  fail(reason: FailReason): void {
    this.answer();
    this.handler.failed(this.peer, reason);
  }

  protected answer(): void {
    assert(!this.#answered, 'a request is answered once');
    this.#answered = true;
  }
}

export class SentPut extends Sent {
  constructor(
    handler: ReplyHandler,
    peer: Peer,
    readonly partition: number,
    readonly db: number,
    readonly durability: number,
    readonly key: string,
    readonly object: Buffer,
    /** The intended primary, if the peer receives this write as a fallback. */
    readonly hintedFor?: NodeId,
  ) {
    super(handler, peer);
  }

  /** Status 0 means success. */
  reply(status = 0): void {
    this.answer();
    this.handler.putReplied(this.peer, status);
  }

  /** Values that the object holds, newest first. */
  values(): string[] {
    return valuesOf(this.object);
  }
}

/** Objects of several keys in one request. */
export class SentGroup extends Sent {
  constructor(
    handler: ReplyHandler,
    peer: Peer,
    readonly rows: RowGroup,
    readonly durability: number,
    readonly hintedFor: NodeId | undefined,
  ) {
    super(handler, peer);
  }

  reply(status = 0): void {
    this.answer();
    this.handler.putReplied(this.peer, status);
  }

  /** `key=value` of each row; several values are siblings. */
  texts(): string[] {
    return this.rows.addresses.map(({ key }, at) => `${key}=${valuesOf(this.rows.objects[at]).join('|')}`);
  }
}

export class SentGet extends Sent {
  constructor(
    handler: ReplyHandler,
    peer: Peer,
    readonly db: number,
    readonly key: string,
    readonly fingerprint: number,
  ) {
    super(handler, peer);
  }

  replySame(): void {
    this.answer();
    this.handler.getReplied(this.peer, true, undefined);
  }

  /** The slice that the coordinator gets is overwritten after the call, as a receive buffer would be. */
  reply(object: ObjectBytes | undefined): void {
    this.answer();
    const transient = object && Buffer.from(object);
    this.handler.getReplied(this.peer, false, transient);
    transient?.fill(0xee);
  }
}

export class SentBody extends Sent {
  constructor(
    handler: ReplyHandler,
    peer: Peer,
    readonly body: Buffer,
    /** The time within which the request must start, taken from its stamp. */
    readonly withinMs?: number,
  ) {
    super(handler, peer);
  }

  reply(body: Buffer): void {
    this.answer();
    const transient = Buffer.from(body);
    this.handler.forwardReplied(this.peer, transient);
    transient.fill(0xee);
  }
}

/** A commit record with one row. */
export class SentRecord {
  constructor(
    readonly query: SentBody,
    readonly key: string,
    readonly object: Buffer,
  ) {}

  reply(verdict: BatchVerdict = 'stored'): void {
    this.query.reply(Buffer.of(VERDICTS.indexOf(verdict)));
  }
}

/** The links of a node, which the test changes. */
export class FakePeers implements PeerSet {
  readonly #byId = new Map<NodeId, Peer>();
  readonly #added: ((peer: Peer) => void)[] = [];
  readonly #removed: ((peer: Peer) => void)[] = [];

  constructor(peers: readonly FakePeer[]) {
    for (const peer of peers) this.#byId.set(peer.id, peer.asPeer());
  }

  get(id: NodeId): Peer | undefined {
    return this.#byId.get(id);
  }

  values(): Iterable<Peer> {
    return this.#byId.values();
  }

  onAdded(callback: (peer: Peer) => void): void {
    this.#added.push(callback);
    for (const peer of this.#byId.values()) callback(peer);
  }

  onRemoved(callback: (peer: Peer) => void): void {
    this.#removed.push(callback);
  }

  add(peer: FakePeer): void {
    this.#byId.set(peer.id, peer.asPeer());
    for (const callback of this.#added) callback(peer.asPeer());
  }

  remove(peer: FakePeer): void {
    this.#byId.delete(peer.id);
    for (const callback of this.#removed) callback(peer.asPeer());
  }
}

/** A peer that records requests and lets the test respond to them. */
export class FakePeer {
  up = true;
  /** The number of upcoming requests that fail synchronously, as if the request table were full. */
  refusals = 0;
  /** Simulated requests in flight, in addition to those sent by the test. */
  otherInFlight = 0;
  /** The peer's recent get latency, and its p99. */
  getUs = 0;
  p99GetUs = 20_000;
  /** The round-trip time of the latest request of any kind. */
  tripUs = 0;
  /** The reported number of requests sent in the current tick. */
  sentInTick = 0;
  /** The reported time at which the last get was sent. */
  lastSentUs = 0;
  actorId: ActorId | undefined;
  /** Returns the response to a query that the test should not see. */
  autoReply: ((body: Buffer) => Buffer | undefined) | undefined;
  /** Undefined if the peer has never connected. */
  protocolVersion: number | undefined = VERSION_MAX;
  readonly puts: SentPut[] = [];
  readonly groups: SentGroup[] = [];
  readonly gets: SentGet[] = [];
  readonly forwards: SentBody[] = [];
  readonly queries: SentBody[] = [];
  /** Kinds of the requests in the order in which they were sent. */
  readonly order: ('put' | 'together' | 'get' | 'forward' | 'query')[] = [];
  readonly #reachableCallbacks: ((reachable: boolean) => void)[] = [];
  readonly #probationCallbacks: (() => void)[] = [];
  #hasProbationLink = false;

  constructor(readonly id: NodeId) {}

  /** Casts to `Peer`, whose private members these tests do not need. */
  asPeer(): Peer {
    return this as unknown as Peer;
  }

  reachable(): boolean {
    return this.up;
  }

  version(): number | undefined {
    return this.protocolVersion;
  }

  onReachableChange(callback: (reachable: boolean) => void): void {
    this.#reachableCallbacks.push(callback);
  }

  /** Links are always young. */
  view(): { readonly forMs: number } {
    return { forMs: 0 };
  }

  isOnProbation(): boolean {
    return this.#hasProbationLink && !this.reachable();
  }

  onProbation(callback: () => void): void {
    this.#probationCallbacks.push(callback);
  }

  /** Simulates a link that is connected but still on probation. */
  startProbation(): void {
    this.#hasProbationLink = true;
    for (const callback of this.#probationCallbacks) callback();
  }

  /** Simulates the link connecting or dropping. */
  setReachable(up: boolean): void {
    this.up = up;
    for (const callback of this.#reachableCallbacks) callback(up);
  }

  actor(): ActorId | undefined {
    return this.actorId;
  }

  queueAhead(): number {
    return this.outstanding() - this.sentInTick;
  }

  outstanding(): number {
    const waiting = [...this.puts, ...this.gets, ...this.forwards].filter((sent) => !sent.isAnswered);
    return this.otherInFlight + waiting.length;
  }

  p99Us(): number {
    return this.p99GetUs;
  }

  recentGetUs(): number {
    return this.getUs;
  }

  stretch(): number {
    return 1;
  }

  roundTripUs(): number {
    return this.tripUs;
  }

  expectedUs(): number {
    return this.getUs;
  }

  lastGetSentUs(): number {
    return this.lastSentUs;
  }

  put(
    handler: ReplyHandler,
    { partition, db, key }: Address,
    durability: number,
    object: Buffer,
    length: number,
  ): void {
    if (this.#fails(handler)) return;
    this.order.push('put');
    const copy = Buffer.from(object.subarray(0, length));
    this.puts.push(new SentPut(handler, this.asPeer(), partition, db, durability, key, copy));
  }

  /** Retains the coordinator's buffer without copying it, like a socket that cannot send yet. */
  putZeroCopy(handler: ReplyHandler, { partition, db, key }: Address, durability: number, object: Buffer): void {
    if (this.#fails(handler)) return;
    this.order.push('put');
    this.puts.push(new SentPut(handler, this.asPeer(), partition, db, durability, key, object));
  }

  putHinted(
    handler: ReplyHandler,
    target: NodeId,
    { partition, db, key }: Address,
    durability: number,
    object: Buffer,
    length: number,
  ): void {
    if (this.#fails(handler)) return;
    this.order.push('put');
    const copy = Buffer.from(object.subarray(0, length));
    this.puts.push(new SentPut(handler, this.asPeer(), partition, db, durability, key, copy, target));
  }

  putTogether(handler: ReplyHandler, target: NodeId | undefined, rows: RowGroup, durability: number): void {
    if (this.#fails(handler)) return;
    this.order.push('together');
    const copy = {
      ...rows,
      addresses: [...rows.addresses],
      objects: rows.objects.map((object) => Buffer.from(object)),
    };
    this.groups.push(new SentGroup(handler, this.asPeer(), copy, durability, target));
  }

  get(handler: ReplyHandler, { db, key }: Address, fingerprint: number): void {
    if (this.#fails(handler)) return;
    this.order.push('get');
    this.gets.push(new SentGet(handler, this.asPeer(), db, key, fingerprint));
  }

  forward(handler: ReplyHandler, body: Buffer): void {
    if (this.#fails(handler)) return;
    this.order.push('forward');
    // Strip the stamp, which holds only timing information.
    const request = Buffer.from(body.subarray(STAMP_BYTES));
    this.forwards.push(new SentBody(handler, this.asPeer(), request, decodeStamp(body)?.withinMs));
  }

  /** Records each operation as a separate entry in `forwards`. */
  forwardTogether(handlers: readonly ReplyHandler[], body: Buffer): void {
    this.order.push('forward');
    const reader = new FieldReader(Buffer.from(body), STAMP_BYTES);
    for (const handler of handlers) {
      this.forwards.push(new SentBody(handler, this.asPeer(), reader.bytes(), decodeStamp(body)?.withinMs));
    }
    reader.end();
  }

  query(handler: ReplyHandler, body: Buffer): void {
    if (this.#fails(handler)) return;
    const sent = new SentBody(handler, this.asPeer(), Buffer.from(body));
    const response = this.autoReply?.(body);
    if (response !== undefined) queueMicrotask(() => sent.reply(response));
    else {
      this.order.push('query');
      this.queries.push(sent);
    }
  }

  /** The unanswered commit records that have rows. */
  records(partitionCount: number): SentRecord[] {
    return this.queries.flatMap((query) => {
      if (query.isAnswered || query.body[0] !== QUERY_KIND.batch) return [];
      const [row] = decodeBatch(query.body.subarray(1), partitionCount).rows;
      return row === undefined ? [] : new SentRecord(query, row.address.key, row.object);
    });
  }

  /**
   * Answers each pending read of one key, as a GET or as a comparison of versions: this peer holds the same version.
   */
  replySameToReads(): void {
    for (const get of this.gets) if (!get.isAnswered) get.replySame();
    for (const query of this.queries) {
      if (!query.isAnswered && query.body[0] === QUERY_KIND.sameVersions) query.reply(Buffer.of(1));
    }
  }

  #fails(handler: ReplyHandler): boolean {
    if (!this.up && !this.#hasProbationLink) {
      handler.failed(this.asPeer(), 'unreachable');
      return true;
    }
    if (this.refusals === 0) return false;
    this.refusals--;
    handler.failed(this.asPeer(), 'refused');
    return true;
  }
}

/** Values of an object, newest first; a tombstone is '†'. */
export function valuesOf(object: ObjectBytes | null | undefined): string[] {
  if (object === null || object === undefined) return [];
  return decodeObject(object).siblings.map(({ tombstone, value }) => (tombstone ? '†' : value.toString()));
}
