/** A dialling peer and a listening service on a `FakeWorld`, with handlers that record requests and replies. */
import type { Address } from '../../../../cluster/ring/address.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { RowGroup } from '../../../../cluster/versioning/row-group.js';
import type { Party } from '../../../../cluster/wire/handshake.js';
import { Peer, type ReplyHandler } from '../../../../cluster/wire/peer.js';
import { type Inbound, type PeerRequests, PeerService } from '../../../../cluster/wire/peer-service.js';
import type { WireOptions } from '../../../../cluster/wire/wire-options.js';
import { FakeWorld } from './fake-world.js';
import { DIALLER, LISTENER, optionsOf } from './parties.js';

export const ADDRESS = { host: '127.0.0.1', port: 17_001 };

/** Records each reply or failure as a line of text. */
export class ReplyLog implements ReplyHandler {
  readonly lines: string[] = [];
  putReplied(_peer: Peer, status: number): void {
    this.lines.push(`put ${status}`);
  }
  getReplied(_peer: Peer, same: boolean, object: Buffer | undefined): void {
    this.lines.push(`get ${same ? 'same' : (object?.toString('hex') ?? 'nothing')}`);
  }
  forwardReplied(_peer: Peer, body: Buffer): void {
    this.lines.push(`answer ${body}`);
  }
  failed(_peer: Peer, reason: string): void {
    this.lines.push(reason);
  }
}

export interface RecordedRequest {
  readonly from: Inbound;
  readonly id: number;
  readonly text: string;
}

/** Records incoming requests. Set `respond` to reply to them immediately. */
export class Requests implements PeerRequests {
  readonly ahead = {
    expect: (): void => undefined,
    fetch: (): void => undefined,
    text: (_db: number, bytes: Buffer, start: number, end: number) => bytes.toString('latin1', start, end),
  };
  readonly received: RecordedRequest[] = [];
  respond: (request: RecordedRequest) => void = () => undefined;
  /** If set, puts sent as a key's leader are rejected with this status. */
  refusal: number | undefined;

  rejectsLeader(from: Inbound, requestId: number): boolean {
    if (this.refusal !== undefined) from.replyPut(requestId, this.refusal);
    return this.refusal !== undefined;
  }

  put(from: Inbound, id: number, { partition, db, key }: Address, d: number, object: Buffer): void {
    this.#record(from, id, `put ${partition} ${db} ${d} ${key} ${object.toString('hex')}`);
  }
  putHinted(
    from: Inbound,
    id: number,
    target: NodeId,
    { partition, db, key }: Address,
    d: number,
    object: Buffer,
  ): void {
    this.#record(from, id, `put for ${target} ${partition} ${db} ${d} ${key} ${object.toString('hex')}`);
  }
  putTogether(from: Inbound, id: number, target: NodeId | undefined, rows: RowGroup, d: number): void {
    const texts = rows.addresses.map(
      ({ partition, db, key }, at) => `${partition} ${db} ${key} ${rows.objects[at].toString('hex')}`,
    );
    this.#record(from, id, `put together for ${target} ${d}: ${texts.join(', ')}`);
  }
  get(from: Inbound, id: number, { partition, db, key }: Address, fingerprint: number): void {
    this.#record(from, id, `get ${partition} ${db} ${key} ${fingerprint}`);
  }
  forward(from: Inbound, id: number, body: Buffer): void {
    this.#record(from, id, `forward ${body}`);
  }
  forwardTogether(from: Inbound, firstId: number, count: number, body: Buffer): void {
    for (let at = 0; at < count; at++) this.#record(from, firstId + at, `forward ${at} of ${body}`);
  }
  query(from: Inbound, id: number, body: Buffer): void {
    this.#record(from, id, `query ${body}`);
  }
  #record(from: Inbound, id: number, text: string): void {
    const request = { from, id, text };
    this.received.push(request);
    this.respond(request);
  }
}

export class Pair {
  readonly world = new FakeWorld();
  readonly requests = new Requests();
  readonly service: PeerService;
  readonly peer: Peer;
  readonly reachable: boolean[] = [];

  constructor(dialler: Partial<Party> = {}, listener: Partial<Party> = {}, options: Partial<WireOptions> = {}) {
    const listening = { ...optionsOf({ ...LISTENER, ...listener }), ...options };
    this.service = new PeerService(this.world.node(), listening, this.requests);
    const dialling = { ...optionsOf({ ...DIALLER, ...dialler }), ...options };
    this.peer = new Peer(this.world.node(), dialling, LISTENER.nodeId, ADDRESS);
    this.peer.onReachableChange((reachable) => this.reachable.push(reachable));
  }

  /** Listens, dials and waits for the handshake. */
  async connect(): Promise<this> {
    await this.service.listen(ADDRESS);
    this.peer.start();
    this.world.settle();
    return this;
  }
}
