/**
 * A simulated client. It uses one node until that node fails, and remembers the versions it has read for use as write
 * contexts.
 */

import type { Failure } from '../../../cluster/failure.js';
import type { Session } from '../../../cluster/routing/session.js';
import type { Update } from '../../../cluster/updates/update.js';
import { decodeObject, type ObjectBytes } from '../../../cluster/versioning/codec.js';
import { objectLength } from '../../../cluster/versioning/encoded.js';
import type { Sibling, VersionVector } from '../../../cluster/versioning/object.js';
import type { Cluster } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import { EPOCH_MS } from '../world/machine.js';
import type { Prng } from '../world/prng.js';
import type { Scheduler } from '../world/scheduler.js';
import type { CounterChecker } from './counter-checker.js';
import type { History, Request } from './history.js';
import { dotName, type Ledger, writtenValue } from './ledger.js';

const RECONNECT_US_MAX = 200_000;
const POLL_US = 5_000;
/**
 * Percentage of requests that are increments, and the probability that such a request increments all counters at once.
 */
const INCREMENT_PERCENT = 15;
const ALL_COUNTERS_CHANCE = 0.3;

export interface ClientDeps {
  readonly scheduler: Scheduler;
  readonly cluster: Cluster;
  readonly history: History;
  readonly ledger: Ledger;
  readonly counting: CounterChecker;
  /** Returns the current working set of keys. */
  readonly keysNow: () => readonly string[];
  readonly readPercent: number;
  /** Percentage of writes that are read-modify-writes. */
  readonly modifyPercent: number;
  /** Maximum think time between requests. */
  readonly thinkUsMax: number;
  /** Whether a put without a context creates a sibling instead of overwriting. */
  readonly keepsSiblings: (key: string) => boolean;
  readonly nextId: () => number;
  readonly violation: (text: string) => void;
  /** Whether each acknowledged write is immediately read back through a random node. */
  readonly readsBack: boolean;
  /** Returns a violation if the request should not have failed in this way, otherwise undefined. */
  readonly checkFailure: (request: Request, failure: Failure) => string | undefined;
  readonly working: () => boolean;
}

interface SeenVersion {
  readonly clock: VersionVector;
  readonly dots: readonly string[];
}

export class Client {
  readonly #deps: ClientDeps;
  readonly #random: Prng;
  readonly #name: number;
  readonly #seen = new Map<string, SeenVersion>();
  #machine: Machine | undefined;
  #session: Session | undefined;
  #incarnation: Machine['incarnation'];
  #sessionId = 0;
  readonly #waitingFor = new Set<Request>();

  constructor(name: number, random: Prng, deps: ClientDeps) {
    this.#name = name;
    this.#random = random;
    this.#deps = deps;
  }

  /** Sends requests until `working` returns false. */
  start(): void {
    this.#thinkThen(() => this.#work(), this.#deps.thinkUsMax);
  }

  #work(): void {
    if (!this.#deps.working()) return;
    this.#connect();
    if (this.#session === undefined) {
      this.#thinkThen(() => this.#work(), RECONNECT_US_MAX);
      return;
    }
    // Some clients pipeline: they send requests before earlier ones are answered.
    const count = this.#random.chance(0.2) ? this.#random.between(2, 5) : 1;
    const keys = this.#deps.keysNow();
    const key = this.#random.pick(keys);
    for (let i = 0; i < count; i++) this.#request(this.#random.chance(0.7) ? key : this.#random.pick(keys));
    this.#await();
  }

  /** Continues once all pending requests are answered or the node is gone. */
  #await(): void {
    if (!this.#isConnected()) {
      this.#session = undefined;
      this.#waitingFor.clear();
      this.#thinkThen(() => this.#work(), RECONNECT_US_MAX);
    } else if (this.#waitingFor.size > 0) {
      this.#deps.scheduler.after(POLL_US, undefined, () => this.#await());
    } else {
      if (this.#random.chance(0.05)) this.#session = undefined;
      this.#thinkThen(() => this.#work(), this.#deps.thinkUsMax);
    }
  }

  /** Reports unanswered requests as violations. Call it long after the last request. */
  checkAllAnswered(): void {
    if (!this.#isConnected()) return;
    for (const { kind, id, key, host } of this.#waitingFor) {
      this.#deps.violation(`no answer: ${kind} ${id} of ${key} at ${host}`);
    }
  }

  #isConnected(): boolean {
    return this.#session !== undefined && this.#incarnation?.alive === true && this.#incarnation.node !== undefined;
  }

  #connect(): void {
    if (this.#isConnected()) return;
    this.#machine = this.#random.pick(this.#deps.cluster.machines);
    this.#incarnation = this.#machine.incarnation;
    this.#session = this.#incarnation?.node?.openSession();
    this.#sessionId = this.#deps.nextId();
  }

  #request(key: string): void {
    if (this.#random.below(100) < INCREMENT_PERCENT) {
      const { keys } = this.#deps.counting;
      // Increments that are sent together may be executed as one batch.
      const together = this.#random.chance(ALL_COUNTERS_CHANCE) ? keys : [this.#random.pick(keys)];
      for (const each of together) this.#increment(each);
      return;
    }
    const dice = this.#random.below(100);
    if (this.#random.below(100) < this.#deps.readPercent) this.#get(key);
    else if (dice >= this.#deps.modifyPercent) this.#put(key);
    else this.#modify(key);
  }

  #get(key: string): void {
    const request = this.#begin(key, 'get');
    this.#session?.get(this.#deps.cluster.addressOf(key), undefined, (_state, failure, object) => {
      this.#end(request, failure, true, object);
    });
  }

  #put(key: string): void {
    const context = this.#drawContext(key);
    const request = this.#begin(key, 'put', context);
    const written = { tombstone: false, expiryMs: 0, value: this.#drawValue(request) };
    this.#session?.put(
      this.#deps.cluster.addressOf(key),
      clockOf(context),
      written,
      undefined,
      (_s, failure, object) => {
        this.#end(request, failure, true, object);
      },
    );
  }

  #modify(key: string): void {
    const kind = this.#random.pick(['set', 'set', 'delete', 'expire'] as const);
    const context = kind !== 'expire' && this.#random.chance(0.5) ? this.#drawContext(key) : 'all';
    const request = this.#begin(key, kind, context);
    const change = this.#drawChange(kind, request, clockOf(context));
    this.#session?.modify(
      this.#deps.cluster.addressOf(key),
      change,
      undefined,
      (_state, failure, applied, _previous, object) => {
        this.#end(request, failure, applied, object);
        if (failure === undefined && applied && object === undefined && kind !== 'set')
          request.dot = this.#deps.ledger.dotDuring(request.id, key, (sibling) => isResultOf(change, sibling));
      },
    );
  }

  #increment(key: string): void {
    const { counting } = this.#deps;
    const request = this.#begin(key, 'increment');
    const by = this.#random.between(1, 5);
    counting.requested(key, by);
    const change: Update = { kind: 'increment', by: { units: BigInt(by), scale: 0 }, isFloat: false };
    this.#session?.modify(
      this.#deps.cluster.addressOf(key),
      change,
      undefined,
      (_state, failure, applied, _previous, object) => {
        if (failure === undefined) counting.acknowledged(key, by);
        this.#end(request, failure, applied, object);
      },
    );
  }

  #drawChange(kind: 'set' | 'delete' | 'expire', request: Request, context: VersionVector | undefined): Update {
    const inMs = this.#random.pick([200, 5_000, 3_600_000]);
    const expiryMs = EPOCH_MS + Math.floor(this.#deps.scheduler.nowUs / 1000) + inMs;
    if (kind === 'delete') return { kind, context };
    if (kind === 'expire') return { kind, condition: 0, expiryMs: this.#random.chance(0.2) ? 0 : expiryMs };
    const condition = this.#random.pick(['always', 'absent', 'present'] as const);
    const value = this.#drawValue(request);
    const plain = { keepExpiry: false, returnsPrevious: false } as const;
    return { kind, condition, ...plain, expiryMs: this.#random.chance(0.3) ? expiryMs : 0, value, context };
  }

  #drawValue({ id }: Request): Buffer {
    return writtenValue(id, this.#random.chance(0.03) ? this.#random.below(5_000) : this.#random.below(40));
  }

  #drawContext(key: string): SeenVersion | 'all' | 'none' {
    const seen = this.#seen.get(key);
    if (seen !== undefined && this.#random.chance(0.6)) return seen;
    return this.#deps.keepsSiblings(key) ? 'none' : 'all';
  }

  #begin(key: string, kind: Request['kind'], context: SeenVersion | 'all' | 'none' = 'all'): Request {
    const { history, ledger, nextId } = this.#deps;
    const host = this.#machine?.host ?? '';
    const incarnation = this.#incarnation;
    const session = this.#sessionId;
    const request = history.begin({ id: nextId(), client: this.#name, session, host, incarnation, key, kind });
    this.#waitingFor.add(request);
    if (kind !== 'get') {
      ledger.intend({ id: request.id, key, kind, context: typeof context === 'string' ? context : context.dots });
    }
    return request;
  }

  #end(request: Request, failure: Failure | undefined, applied: boolean, bytes: ObjectBytes | undefined): void {
    const { history, ledger, violation, checkFailure } = this.#deps;
    if (request.endedAt !== undefined) violation(`answered twice: ${request.kind} ${request.id} of ${request.key}`);
    this.#waitingFor.delete(request);
    ledger.answered(request.id);
    history.end(request, failure === undefined && applied ? 'acknowledged' : 'refused');
    if (failure !== undefined) {
      const problem = checkFailure(request, failure);
      if (problem !== undefined) violation(problem);
      return;
    }
    if (this.#deps.readsBack && applied && request.kind !== 'get') this.#readBack(request.key);
    if (bytes === undefined) {
      this.#seen.delete(request.key);
      return;
    }
    // Copy the bytes, because the node may reuse its buffer.
    const object = decodeObject(Buffer.from(bytes.subarray(0, objectLength(bytes))));
    request.object = object;
    this.#seen.set(request.key, { clock: object.clock, dots: object.siblings.map(({ dot }) => dotName(dot)) });
    if (applied && (request.kind === 'delete' || request.kind === 'expire' || request.kind === 'increment')) {
      const [newest] = object.siblings;
      request.dot = newest === undefined ? undefined : dotName(newest.dot);
    }
  }

  /** Reads the key through a random node on a new session, so only acknowledged writes have to be visible. */
  #readBack(key: string): void {
    const { cluster, history, nextId } = this.#deps;
    const { host, incarnation, node } = this.#random.pick(cluster.machines);
    const request = history.begin({
      id: nextId(),
      client: this.#name,
      session: nextId(),
      host,
      incarnation,
      key,
      kind: 'get',
    });
    const session = node?.openSession();
    session?.get(cluster.addressOf(key), undefined, (_state, failure, bytes) => {
      history.end(request, failure === undefined ? 'acknowledged' : 'refused');
      if (bytes !== undefined) request.object = decodeObject(Buffer.from(bytes.subarray(0, objectLength(bytes))));
    });
  }

  #thinkThen(next: () => void, upToUs: number): void {
    this.#deps.scheduler.after(this.#random.below(upToUs), undefined, next);
  }
}

function clockOf(context: SeenVersion | 'all' | 'none'): VersionVector | undefined {
  if (context === 'all') return undefined;
  return context === 'none' ? new Map() : context.clock;
}

/** An expiry in the past is a deletion. */
function isResultOf(change: Update, { tombstone, expiryMs }: Sibling): boolean {
  return tombstone || (change.kind === 'expire' && expiryMs === change.expiryMs);
}
