/**
 * HOT PATH. RPC transport for the queries in `queries.ts`. A call may be local, direct, or relayed through another
 * node.
 *
 * ```
 *   request    header | transfer id u32 | last u8 | code u8, payload    id 0: not chunked; otherwise one chunk of a large request
 *   response   header | answered u8 | payload                           if too large for a frame: a reference to fetch it by
 *   header     directory id u64 | incarnation u32 | initial sync count u64 | sync count u64 | hybrid clock u64 | stale u32
 * ```
 *
 * The header describes the sender (see `directory-ids.ts`). `stale` is the recipient's incarnation if it is running on
 * an outdated copy of its data directory, otherwise 0.
 */

import { FieldReader, FieldWriter, tryDecode } from '../bytes/byte-fields.js';
import { decode } from '../bytes/codecs.js';
import type { PeerSet } from '../membership/peers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import type { NodeId } from '../ring/ring.js';
import { type DeferredReplies, fetchReplies, isReplyHandle } from '../routing/deferred-replies.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import { DIRECTORY_STATE, type DirectoryIds } from './directory-ids.js';
import type { Voter } from './epoch-config.js';
import { CALL_TRIES_MAX, CHUNK_BYTES, CHUNKS_TIMEOUT_MS } from './limits.js';
import type { Queries, Query } from './queries.js';

export interface Reply<Res> {
  readonly from: Voter;
  readonly answer: Res;
}

/** Returns undefined if the request cannot be served. */
type Handler<Req, Res> = (request: Req, from: NodeId) => Res | undefined | Promise<Res | undefined>;

interface Route {
  readonly query: Query<unknown, unknown>;
  readonly handler: Handler<unknown, unknown>;
}

const HEADER_BYTES = 48;
const NOTHING = Buffer.alloc(0);

export class StrictRpc {
  readonly #routes = new Map<number, Route>();
  /** Chunks of partly received requests, by sender and transfer id. */
  readonly #chunks = new Map<string, Buffer[]>();
  #lastTransferId = 0;
  #isStopped = false;

  constructor(
    private readonly node: Pick<QuorumDependencies, 'hybridClock' | 'leaders' | 'world'> & {
      readonly longAnswers: DeferredReplies;
    },
    private readonly peers: PeerSet,
    private readonly self: NodeId,
    private readonly dirIds: DirectoryIds,
    private readonly queries: Pick<Queries, 'greet'>,
  ) {
    this.on(queries.greet, () => null);
  }

  on<Req, Res>(query: Query<Req, Res>, handler: Handler<Req, Res>): void {
    this.#routes.set(query.code, { query, handler } as Route);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Whether the node is reachable, directly or through a relay. */
  readonly isReachable = (id: NodeId): boolean =>
    id === this.self || this.peers.get(id)?.reachable() === true || this.node.leaders.via(id) !== undefined;

  /** Resolves to undefined if there is no response. Never rejects. */
  call<Req, Res>(to: NodeId, query: Query<Req, Res>, request: Req): Promise<Reply<Res> | undefined> {
    return this.#call(to, query, request, () => bytesOf(query, request));
  }

  /**
   * Calls several nodes. Resolves when `isEnough` returns true or all calls have finished. `onReply` receives every
   * result, even after that, with undefined for a failed call.
   */
  gather<Req, Res>(
    query: Query<Req, Res>,
    request: Iterable<readonly [NodeId, Req]>,
    onReply: (reply: Reply<Res> | undefined, id: NodeId) => void,
    isEnough: () => boolean = () => false,
  ): Promise<void> {
    const encoded = new Map<Req, Buffer>();
    const once = (payload: Req): Buffer => {
      const bytes = encoded.get(payload) ?? bytesOf(query, payload);
      encoded.set(payload, bytes);
      return bytes;
    };
    return new Promise((resolve) => {
      let [missing, isOver] = [0, false];
      for (const [id, payload] of request) {
        missing++;
        void this.#call(id, query, payload, () => once(payload)).then((reply) => {
          onReply(reply, id);
          isOver ||= --missing === 0 || isEnough();
          if (isOver) resolve();
        });
      }
      if (missing === 0) resolve();
    });
  }

  /** Answers `QUERY_KIND.strict`. */
  readonly answer: QueryResponder = (from, body, answer) => {
    const reader = new FieldReader(Buffer.from(body));
    const read = tryDecode(() => ({
      stale: this.#readHeader(from, reader),
      transferId: reader.u32(),
      isLast: reader.u8() !== 0,
    }));
    if (read === undefined) return answer(NOTHING);
    const none = (): void => answer(this.#header(read.stale).u8(0).finish());
    const bytes = read.stale === 0 ? this.#reassemble(`${from} ${read.transferId}`, read, reader.upTo(0)) : undefined;
    const route = bytes && this.#routes.get(bytes[0]);
    const request = bytes && route && tryDecode(() => decode(route.query.request, bytes.subarray(1)));
    if (route === undefined || request === undefined || this.#isStopped) return none();
    void Promise.resolve(route.handler(request, from)).then((response) => {
      if (response === undefined) return none();
      const writer = this.#header(0).u8(1);
      route.query.response.write(writer, response);
      answer(this.node.longAnswers.inlineOrHandle(writer.finish()) ?? NOTHING);
    });
  };

  async #call<Req, Res>(
    to: NodeId,
    query: Query<Req, Res>,
    request: Req,
    bytes: () => Buffer,
  ): Promise<Reply<Res> | undefined> {
    if (this.#isStopped || !this.isReachable(to)) return undefined;
    const peer = this.peers.get(to);
    if (peer === undefined) {
      const answer = (await this.#routes.get(query.code)?.handler(request, to)) as Res | undefined;
      return answer === undefined ? undefined : { from: { id: to, dirId: this.dirIds.own.dirId }, answer };
    }
    const reply = await this.#send(peer, bytes());
    return reply && tryDecode(() => this.#read(peer, query, new FieldReader(reply)));
  }

  #read<Res>(peer: Peer, query: Query<unknown, Res>, reader: FieldReader): Reply<Res> | undefined {
    const stale = this.#readHeader(peer.id, reader);
    if (stale !== 0) void this.#sendChunk(peer, this.#header(stale).u32(0).u8(1).u8(this.queries.greet.code).finish());
    const dirId = this.dirIds.of(peer.id);
    if (stale !== 0 || dirId === undefined || reader.u8() === 0) return undefined;
    return { from: { id: peer.id, dirId }, answer: query.response.read(reader) };
  }

  /** Retries after a timeout, which is safe because repeating a query is harmless. */
  async #send(peer: Peer, bytes: Buffer): Promise<Buffer | undefined> {
    let reply: Buffer | string = 'timeout';
    for (let tries = 0; reply === 'timeout' && tries < CALL_TRIES_MAX && !this.#isStopped; tries++) {
      const transferId = bytes.length > CHUNK_BYTES ? ++this.#lastTransferId : 0;
      reply = NOTHING;
      for (let at = 0; at < bytes.length && typeof reply !== 'string'; at += CHUNK_BYTES) {
        const chunk = bytes.subarray(at, at + CHUNK_BYTES);
        const writer = this.#header(0, chunk.length).u32(transferId);
        reply = await this.#sendChunk(
          peer,
          writer
            .u8(Number(at + chunk.length === bytes.length))
            .raw(chunk)
            .finish(),
        );
      }
    }
    if (typeof reply === 'string') return undefined;
    return isReplyHandle(reply) ? fetchReplies(reply, peer, this.node) : reply;
  }

  #sendChunk(peer: Peer, body: Buffer): Promise<Buffer | string> {
    return queryOrRelay(this.node.leaders, peer, QUERY_KIND.strict, body);
  }

  /** Returns the complete request, or undefined if more chunks follow. */
  #reassemble(
    name: string,
    { transferId, isLast }: { transferId: number; isLast: boolean },
    chunk: Buffer,
  ): Buffer | undefined {
    if (transferId === 0) return chunk;
    const chunks = this.#chunks.get(name) ?? [];
    if (chunks.push(chunk) === 1) this.node.world.timers.after(CHUNKS_TIMEOUT_MS, () => this.#chunks.delete(name));
    this.#chunks.set(name, chunks);
    if (!isLast) return undefined;
    this.#chunks.delete(name);
    return Buffer.concat(chunks);
  }

  #header(stale: number, moreBytes = 256): FieldWriter {
    const writer = new FieldWriter(HEADER_BYTES + moreBytes);
    DIRECTORY_STATE.write(writer, this.dirIds.own);
    return writer.u64(this.node.hybridClock.last).u32(stale);
  }

  /** Returns the sender's incarnation if it runs on an outdated copy of its data directory, otherwise 0. */
  #readHeader(from: NodeId, reader: FieldReader): number {
    const state = DIRECTORY_STATE.read(reader);
    this.node.hybridClock.observe(reader.u64());
    this.dirIds.markStale(reader.u32());
    return this.dirIds.observe(from, state) ? 0 : state.incarnation;
  }
}

function bytesOf<Req>({ code, request: codec }: Query<Req, unknown>, request: Req): Buffer {
  const writer = new FieldWriter().u8(code);
  codec.write(writer, request);
  return writer.finish();
}
