/**
 * HOT PATH. Sends single-key jobs to their leaders: one frame per leader and tick, with a separate reply for each
 * request. The commands of all clients on one key become one request, and clients that send the same long read share
 * its answer.
 */

import { FieldWriter } from '../bytes/byte-fields.js';
import { requestBytes } from '../collections/key-command.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { isLeader } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import { encodeStamp, startWindowMs } from '../wire/forward-stamp.js';
import type { Peer } from '../wire/peer.js';
import type { CallError } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import { type ClientCommand, CommandsRequest } from './commands-request.js';
import type { RoutingDependencies } from './dependencies.js';
import { appendRequest, changeBytes, encodeRequest } from './forward-message.js';
import type { LeaderRequest, Transport } from './leader-request.js';
import { FRAME_BYTES_FULL, FRAME_REQUESTS_MAX, REQUESTS_IN_FLIGHT_MAX } from './limits.js';

/** Prefix for the names of read queues. It cannot occur in an address name. */
const READ = '\u0100';
/** Likewise for writes that need the order of a sorted set. They may wait for its index, and must delay no others. */
const ORDERED = '\u0101';
const FRAME_BYTES_EXPECTED = 1024;

/** Queues either the commands on one key, or identical reads that share a reply. */
interface CommandQueue {
  readonly name: string;
  readonly waiting: CommandsRequest[];
  inFlight: number;
  isDue: boolean;
}

interface Frame {
  readonly leader: Peer;
  readonly sentUs: number;
  readonly withinMs: number;
  readonly writer: FieldWriter;
  readonly requests: LeaderRequest[];
}

/** The reply to a read may be large, and the leader may hold back the pop of a blocked client. */
function mayDelayOthers({ onlyReads, request }: ClientCommand): boolean {
  return onlyReads || (!Buffer.isBuffer(request) && request.turn?.isWaiting === true);
}

function readsOrder({ request }: ClientCommand): boolean {
  return !Buffer.isBuffer(request) && request.readsOrder === true;
}

export class RequestBatcher implements Transport {
  readonly #queues = new Map<string, CommandQueue>();
  /** The queues and frames to send at the end of this tick. */
  #due: CommandQueue[] = [];
  #frames: Frame[] = [];
  #isFlushDue = false;

  constructor(readonly node: RoutingDependencies) {}

  /**
   * Sends commands, which run in order. `isShared` marks a single read whose reply may be shared with other clients.
   */
  commands(address: Address, commands: readonly ClientCommand[], isShared: boolean): void {
    const { name } = address;
    if (isShared) {
      const queue = this.#queueOf(
        `${READ}${name.length} ${name}${requestBytes(commands[0].request).toString('latin1')}`,
      );
      if (queue.waiting.length === 0) this.#enqueue(queue, address, commands);
      else queue.waiting[0].share(commands);
    } else if (commands.some(mayDelayOthers) || isLeader(this.node.quorum, address)) {
      // The local executor does its own batching.
      new CommandsRequest(this, address, commands).start();
    } else {
      const queue = this.#queueOf(commands.some(readsOrder) ? ORDERED + name : name);
      if (queue.waiting.at(-1)?.tryAdd(commands) !== true) this.#enqueue(queue, address, commands);
    }
  }

  send(request: LeaderRequest, leader: Peer, via: Peer | undefined): void {
    const { routes, world } = this.node.quorum;
    if (via !== undefined || changeBytes(request.change) >= FRAME_BYTES_FULL) {
      this.#sendAlone(request, leader, via);
      return;
    }
    let frame = this.#frames.findLast(({ leader: to }) => to === leader);
    if (frame === undefined || frame.requests.length >= FRAME_REQUESTS_MAX || frame.writer.length >= FRAME_BYTES_FULL) {
      const sentUs = world.clock.monotonicUs();
      const withinMs = startWindowMs(this.node.forwarding, leader, sentUs);
      const writer = new FieldWriter(FRAME_BYTES_EXPECTED).raw(this.#stamp(sentUs, withinMs));
      frame = { leader, sentUs, withinMs, writer, requests: [] };
      this.#frames.push(frame);
      this.#scheduleFlush();
    }
    request.track(leader, frame.sentUs);
    appendRequest(frame.writer, request, routes.partitionCount);
    frame.requests.push(request);
    request.sentUs = frame.sentUs;
    request.withinMs = frame.withinMs;
  }

  #sendAlone(request: LeaderRequest, leader: Peer, via: Peer | undefined): void {
    request.sentUs = this.node.quorum.world.clock.monotonicUs();
    request.withinMs = startWindowMs(this.node.forwarding, leader, request.sentUs);
    request.track(leader, request.sentUs);
    if (via === undefined) leader.forward(request, this.#encode(request));
    else {
      void this.#relay(request, leader).then((reply) => {
        if (typeof reply === 'string') request.failed(leader, reply);
        else request.forwardReplied(leader, reply);
      });
    }
  }

  async #relay(request: LeaderRequest, leader: Peer): Promise<Buffer | CallError> {
    const { leaders } = this.node.quorum;
    const response = await queryOrRelay(leaders, leader, QUERY_KIND.relayedUpdate, this.#encode(request));
    if (typeof response === 'string') return response;
    return response[0] === 1 ? response.subarray(1) : 'refused';
  }

  #encode(request: LeaderRequest): Buffer {
    return encodeRequest(
      request,
      this.node.quorum.routes.partitionCount,
      this.#stamp(request.sentUs, request.withinMs),
    );
  }

  #stamp(sentUs: number, withinMs: number): Buffer {
    const { process } = this.node.forwarding;
    return encodeStamp({ process, sentUs, withinMs });
  }

  #queueOf(name: string): CommandQueue {
    let queue = this.#queues.get(name);
    if (queue === undefined) {
      queue = { name, waiting: [], inFlight: 0, isDue: false };
      this.#queues.set(name, queue);
    }
    return queue;
  }

  #enqueue(queue: CommandQueue, address: Address, commands: readonly ClientCommand[]): void {
    const ended = (): void => {
      queue.inFlight--;
      this.#advance(queue);
    };
    queue.waiting.push(new CommandsRequest(this, address, commands, ended));
    this.#advance(queue);
  }

  #advance(queue: CommandQueue): void {
    if (queue.isDue || queue.inFlight >= REQUESTS_IN_FLIGHT_MAX) return;
    if (queue.waiting.length > 0) {
      queue.isDue = true;
      this.#due.push(queue);
      this.#scheduleFlush();
    } else if (queue.inFlight === 0) this.#queues.delete(queue.name);
  }

  #scheduleFlush(): void {
    if (!this.#isFlushDue) this.node.quorum.world.timers.endOfTick(this.#flush);
    this.#isFlushDue = true;
  }

  readonly #flush = (): void => {
    for (const queue of this.#due.splice(0)) {
      queue.isDue = false;
      queue.inFlight++;
      queue.waiting.shift()?.start();
      if (queue.waiting.length > 0) this.#advance(queue);
    }
    this.#isFlushDue = false;
    if (this.#due.length > 0) this.#scheduleFlush();
    for (const { leader, requests, writer } of this.#frames.splice(0)) {
      if (leader.reachable()) leader.forwardTogether(requests, writer.finish());
      else for (const request of requests) request.failed(leader, 'refused');
    }
  };
}
