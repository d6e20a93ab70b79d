/**
 * HOT PATH. Keeps the order of one connection (`server/docs/guarantees.md`) across several. A request is sent once each
 * request that it must follow has replied, or is in flight on the same connection, where the node orders the two. Pure.
 */
import { SLOT_COUNT } from '../../../cluster/ring/slots.js';
import { PASSED_MAX } from './limits.js';
import { Queue } from './queue.js';
import { BARRIER, type Lane, type Rank, type Request, UNORDERED } from './request.js';

/** Eight neighbouring slots have the same leader, unless there are over 2,048 partitions. */
const RANGE_BITS = 3;

export interface Transport {
  /** Where the request should run. Undefined if nothing can be sent now. */
  laneFor(request: Request): Lane | undefined;
  mayUse(request: Request, lane: Lane): boolean;
  send(request: Request, lane: Lane): void;
}

export class Scheduler {
  /** In the order of submission. */
  #passed: Request[] = [];
  /** Waiting requests behind those in `#passed`, which have not been examined. */
  readonly #behind = new Queue<Request>();
  /** What `#passed` holds back. */
  readonly #heldSlots = new Set<number>();
  #heldAbove: Rank = BARRIER;
  #holdsAll = false;
  /** A listener of ioredis's events can submit a request during `resume`. */
  #isResuming = false;

  /** By class, the requests in order. Those that have replied are removed once they are first. */
  readonly #classes = [new Queue<Request>(), new Queue<Request>(), new Queue<Request>()];
  readonly #counts = [0, 0, 0, 0];
  #inFlight = 0;
  /**
   * All requests in flight on one range of slots use the same lane, and so do all barriers. This is no `Map`, whose
   * discarded tables would keep finished requests alive.
   */
  readonly #lastInRange = new Array<Request | undefined>(SLOT_COUNT >> RANGE_BITS).fill(undefined);
  #lastBarrier: Request | undefined;
  #submitted = 0;
  /** Advances with every reply. */
  #round = 0;

  constructor(private readonly transport: Transport) {}

  get inFlight(): number {
    return this.#inFlight;
  }

  get hasWaiting(): boolean {
    return this.#passed.length > 0 || this.#behind.length > 0;
  }

  submit(request: Request): void {
    request.number = this.#submitted++;
    if (request.rank !== UNORDERED && request.rank !== BARRIER) this.#classes[request.rank].push(request);
    if (this.#holdsAll || this.#isResuming) this.#behind.push(request);
    else this.#examine(request);
  }

  /** Call when all commands of the request have replied, and `resume` afterwards. */
  finish(request: Request): void {
    this.#round++;
    const requests = request.lane?.requests;
    // ioredis can reject a command ahead of those before it.
    if (requests?.first === request) requests.shift();
    else for (const other of requests?.drain() ?? []) if (other !== request) requests?.push(other);
    this.#land(request);
    if (request.rank === UNORDERED || request.rank === BARRIER) return;
    const ofClass = this.#classes[request.rank];
    while (ofClass.first?.unanswered === 0) ofClass.shift();
  }

  /** Makes the requests in flight on a lost lane wait again, unless they finish before `resume`, and returns them. */
  recall(lane: Lane): Request[] {
    const requests = lane.requests.drain();
    for (const request of requests) this.#land(request);
    this.#passed = [...requests, ...this.#passed].sort((a, b) => a.number - b.number);
    this.#holdsAll = true;
    return requests;
  }

  /** Sends the waiting requests that may start. */
  resume(): void {
    const passed = this.#passed;
    this.#passed = [];
    this.#heldSlots.clear();
    this.#heldAbove = BARRIER;
    this.#holdsAll = false;
    this.#isResuming = true;
    for (const request of passed) this.#examine(request);
    while (!this.#holdsAll && this.#behind.length > 0) this.#examine(this.#behind.shift() as Request);
    this.#isResuming = false;
  }

  /** The requests that have not been sent, in order. */
  waiting(): Request[] {
    return [...this.#passed, ...this.#behind.toArray()].filter(({ unanswered }) => unanswered > 0);
  }

  #examine(request: Request): void {
    if (request.unanswered === 0) return;
    const lane = this.#isHeld(request) ? undefined : this.#laneFor(request);
    if (lane !== undefined) {
      this.#send(request, lane);
      return;
    }
    const { rank, slots } = request;
    this.#holdsAll ||= rank === BARRIER;
    if (this.#passed.push(request) >= PASSED_MAX) this.#holdsAll = true;
    if (rank !== UNORDERED && rank < this.#heldAbove) this.#heldAbove = rank;
    for (const slot of slots) this.#heldSlots.add(slot);
  }

  /** Whether the request must follow one that is still waiting. */
  #isHeld({ rank, slots }: Request): boolean {
    if (this.#passed.length === 0) return false;
    return this.#holdsAll || rank === BARRIER || rank > this.#heldAbove || slots.some((at) => this.#heldSlots.has(at));
  }

  #laneFor(request: Request): Lane | undefined {
    const wanted = this.transport.laneFor(request);
    if (wanted === undefined) return undefined;
    let before = this.#lastBarrier;
    for (const slot of request.slots) {
      const last = this.#lastInRange[slot >> RANGE_BITS];
      if (last !== undefined && before !== undefined && last.lane !== before.lane) return undefined;
      before ??= last;
    }
    const lane = before?.lane ?? wanted;
    // A chain that was sent together stays on one lane, at the cost of a hop instead of a round trip per link. Other
    // requests wait, because a busy key would otherwise never move to its new leader.
    if (lane !== wanted && (before?.round !== this.#round || !this.transport.mayUse(request, lane))) return undefined;
    return this.#followsLowerRanks(request, lane) ? lane : undefined;
  }

  #followsLowerRanks({ rank, number }: Request, lane: Lane): boolean {
    if (rank === BARRIER) return this.#inFlight === lane.requests.length;
    for (let lower = 0; lower < rank; lower++) {
      if (this.#counts[lower] === lane.counts[lower]) continue;
      if ((this.#classes[lower].first?.number ?? number) < number) return false;
    }
    return true;
  }

  #send(request: Request, lane: Lane): void {
    request.lane = lane;
    request.round = this.#round;
    lane.requests.push(request);
    this.#count(request, lane, 1);
    for (const slot of request.slots) this.#lastInRange[slot >> RANGE_BITS] = request;
    if (request.rank === BARRIER) this.#lastBarrier = request;
    this.transport.send(request, lane);
  }

  #land(request: Request): void {
    if (request.lane !== undefined) this.#count(request, request.lane, -1);
    request.lane = undefined;
    for (const slot of request.slots)
      if (this.#lastInRange[slot >> RANGE_BITS] === request) this.#lastInRange[slot >> RANGE_BITS] = undefined;
    if (this.#lastBarrier === request) this.#lastBarrier = undefined;
  }

  #count({ rank }: Request, lane: Lane, change: number): void {
    this.#inFlight += change;
    if (rank === UNORDERED) return;
    this.#counts[rank] += change;
    lane.counts[rank] += change;
  }
}
