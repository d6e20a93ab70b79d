/** Calls between the nodes of one site (`QUERY_KIND.siteCall`). They may take much longer than a peer request. */

import { withTimeout } from '../background/deadline.js';
import { tryDecode } from '../bytes/byte-fields.js';
import { BYTES, decode, encode, oneOf, U64, type ValueOf } from '../bytes/codecs.js';
import type { PeerSet } from '../membership/peers.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import type { NodeId } from '../ring/ring.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import type { SeedPeer } from '../wire/seed-peer.js';
import { CALL_TIMEOUT_MS, LONG_POLL_MS } from './limits.js';
import { type Call, CallHandlers, invoke, LinkError, requestOf, responseOf } from './rpc.js';

/** A request carries a call, or the ticket to poll for. A response carries the result, or that ticket. */
const MESSAGE = oneOf('kind', { data: [0, { bytes: BYTES }], ticket: [1, { ticket: U64 }] });
type Message = ValueOf<typeof MESSAGE>;

/** For a quick call at startup. Resolves to undefined if the node has no site options. Rejects with `LinkError`. */
export async function callSeed<Q, R>(seed: SeedPeer, call: Call<Q, R>, request: Q): Promise<R | undefined> {
  const response = await seed.query(
    QUERY_KIND.siteCall,
    encode(MESSAGE, { kind: 'data', bytes: requestOf(call, request) }),
  );
  if (response.length === 0) return undefined;
  const message = typeof response === 'string' ? undefined : tryDecode(() => decode(MESSAGE, response));
  if (message?.kind !== 'data') throw new LinkError('the node does not answer');
  return responseOf(call, message.bytes);
}

export class NodeRpc extends CallHandlers<NodeId> {
  readonly #slowCalls = new Map<number, Promise<Buffer>>();

  constructor(
    private readonly node: Pick<QuorumDependencies, 'hybridClock' | 'leaders' | 'world'>,
    private readonly self: NodeId,
    private readonly peers: Pick<PeerSet, 'get'>,
  ) {
    super();
  }

  /** `to` may be this node. Rejects with `LinkError`. */
  call<Q, R>(to: NodeId | undefined, call: Call<Q, R>, request: Q): Promise<R> {
    return to === this.self ? this.run(call, request, to) : invoke((bytes) => this.#send(to, bytes), call, request);
  }

  readonly answer: QueryResponder = (from, body, respond) => {
    const message = tryDecode(() => decode(MESSAGE, Buffer.from(body)));
    const running = message?.kind === 'data' ? this.handle(message.bytes, from) : message && this.#take(message.ticket);
    if (running === undefined) respond(Buffer.alloc(0));
    else void this.#resultOf(running).then((result) => respond(encode(MESSAGE, result)));
  };

  #take(ticket: number): Promise<Buffer> | undefined {
    const running = this.#slowCalls.get(ticket);
    this.#slowCalls.delete(ticket);
    return running;
  }

  async #resultOf(running: Promise<Buffer>): Promise<Message> {
    const { hybridClock, world } = this.node;
    const bytes = await withTimeout(world.timers, LONG_POLL_MS, running);
    if (bytes !== 'timeout') return { kind: 'data', bytes };
    for (const old of this.#slowCalls.keys()) if (hybridClock.ageMs(old) > CALL_TIMEOUT_MS) this.#slowCalls.delete(old);
    const ticket = hybridClock.next();
    this.#slowCalls.set(ticket, running);
    return { kind: 'ticket', ticket };
  }

  async #send(to: NodeId | undefined, bytes: Buffer): Promise<Buffer> {
    const peer = to === undefined ? undefined : this.peers.get(to);
    if (peer === undefined) throw new LinkError('no responsible node is reachable');
    let message: Message | undefined = { kind: 'data', bytes };
    for (let waitedMs = 0; message !== undefined && waitedMs < CALL_TIMEOUT_MS; waitedMs += LONG_POLL_MS) {
      const response: Buffer | CallError = await queryOrRelay(
        this.node.leaders,
        peer,
        QUERY_KIND.siteCall,
        encode(MESSAGE, message),
      );
      message = typeof response === 'string' ? undefined : tryDecode(() => decode(MESSAGE, response));
      if (message?.kind === 'data') return message.bytes;
    }
    throw new LinkError(`node ${peer.address.host}:${peer.address.port} does not answer`);
  }
}
