/**
 * A deterministic test environment with manual time, in-memory links and a recorded log. Events run only inside
 * `settle` and `advance`, in causal order.
 */
import type { LogFields } from '../../../../cluster/ports/log.js';
import type { Timer, Timers } from '../../../../cluster/ports/timers.js';
import type { Link, LinkEvents, Listener, PeerAddress, Transport } from '../../../../cluster/ports/transport.js';
import type { World } from '../../../../cluster/ports/world.js';

const TICKS_MAX = 100_000;
/** The remote address that every accepted link reports. */
const LISTENING_END = 'fake:1';

interface PendingTimer {
  readonly atUs: number;
  readonly periodUs: number;
  readonly callback: () => void;
}

export class FakeWorld {
  readonly log: { level: string; fields: LogFields; message: string }[] = [];
  readonly network = new FakeNetwork((task) => this.#tasks.push(task));
  #nowUs = 1_000_000;
  #due: PendingTimer[] = [];
  #tasks: (() => void)[] = [];
  #ends: (() => void)[] = [];
  #seed = 1;

  /** Returns the `World` of one node. All nodes share the clock and the network. */
  node(): World {
    const keep = (level: string) => (fields: LogFields, message: string) => {
      this.log.push({ level, fields, message });
    };
    return {
      clock: { nowMs: () => 1_700_000_000_000 + this.#nowUs / 1000, monotonicUs: () => this.#nowUs },
      timers: this.#timers(),
      random: { bytes: (count) => this.#bytes(count), below: (bound) => this.#below(bound) },
      transport: this.network,
      latencies: { recorder: () => ({ record: () => undefined }) },
      log: { debug: keep('debug'), info: keep('info'), warn: keep('warn'), error: keep('error') },
    };
  }

  /** Runs ticks until no task is pending, without advancing time. */
  settle(): void {
    for (let tick = 0; tick < TICKS_MAX; tick++) {
      if (this.#tasks.length === 0 && this.#ends.length === 0) return;
      const tasks = this.#tasks;
      const ends = this.#ends;
      this.#tasks = [];
      for (const task of tasks) task();
      this.#ends = [];
      for (const end of ends) end();
    }
    throw new Error('the event loop never becomes idle');
  }

  /** Simulates a stall of `ms` in the middle of a tick. Returns the new time in µs. */
  stall(ms: number): number {
    this.#nowUs += ms * 1000;
    return this.#nowUs;
  }

  /** Advances time by `ms` and runs the due timers in order. */
  advance(ms: number): void {
    const untilUs = this.#nowUs + ms * 1000;
    this.settle();
    for (;;) {
      const next = this.#due.reduce<PendingTimer | undefined>(
        (a, b) => (a === undefined || b.atUs < a.atUs ? b : a),
        undefined,
      );
      if (next === undefined || next.atUs > untilUs) break;
      this.#nowUs = Math.max(this.#nowUs, next.atUs);
      this.#due.splice(this.#due.indexOf(next), 1);
      if (next.periodUs > 0) this.#due.push({ ...next, atUs: this.#nowUs + next.periodUs });
      next.callback();
      this.settle();
    }
    this.#nowUs = untilUs;
  }

  /** Advances time by `ms` without running anything, as if the process were paused. */
  freeze(ms: number): void {
    this.#nowUs += ms * 1000;
  }

  /** The messages and reasons of the log so far. */
  logText(): string {
    return this.log.map(({ message, fields }) => `${message}: ${fields.reason ?? ''}`).join('\n');
  }

  #timers(): Timers {
    const schedule = (delayMs: number, periodMs: number, callback: () => void): Timer => {
      const run = () => {
        if (!stopped) callback();
      };
      let stopped = false;
      this.#due.push({ atUs: this.#nowUs + delayMs * 1000, periodUs: periodMs * 1000, callback: run });
      return {
        stop: () => {
          stopped = true;
          this.#due = this.#due.filter((due) => due.callback !== run);
        },
      };
    };
    return {
      after: (delayMs, callback) => schedule(delayMs, 0, callback),
      every: (periodMs, callback) => schedule(periodMs, periodMs, callback),
      endOfTick: (callback) => this.#ends.push(callback),
    };
  }

  #bytes(count: number): Buffer {
    return Buffer.from(Array.from({ length: count }, () => this.#below(256)));
  }

  #below(bound: number): number {
    this.#seed = (Math.imul(this.#seed, 1_103_515_245) + 12_345) >>> 0;
    return (this.#seed >>> 8) % bound;
  }
}

/** An in-memory transport. It overwrites buffers after use, to expose code that retains them. */
class FakeNetwork implements Transport {
  /** Maximum size of a delivered chunk. */
  chunkBytes = Number.POSITIVE_INFINITY;
  /** While set, no bytes arrive, and neither end notices. */
  silent = false;
  /** Simulates a receiver that does not read: all writes stay queued at the sender. */
  stuck = false;
  /** Simulates a paused listener: its kernel accepts connections and bytes, but the process does not respond. */
  #frozen = false;
  /** If set, all bytes from the named side are lost, and new connections hang. */
  mute: 'dialling' | 'listening' | undefined;
  /** Both ends of every link ever created. */
  readonly ends: FakeLink[] = [];
  readonly #deferred: (() => void)[] = [];
  readonly #listeners = new Map<string, (link: Link) => LinkEvents>();
  #nextPort = 40_000;

  constructor(readonly later: (task: () => void) => void) {}

  dial(address: PeerAddress, events: LinkEvents): Link {
    const local = new FakeLink(this, `${address.host}:${address.port}`, events);
    this.later(() => {
      if (this.mute !== undefined) return;
      const accept = this.#listeners.get(local.remoteAddress);
      if (accept === undefined) {
        local.end('ECONNREFUSED: nobody listens');
        return;
      }
      const remote = new FakeLink(this, LISTENING_END, undefined);
      local.other = remote;
      remote.other = local;
      this.atListener(() => {
        remote.events = accept(remote);
        remote.events.opened();
      });
      local.events?.opened();
    });
    return local;
  }

  async listen(address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener> {
    const port = address.port === 0 ? this.#nextPort++ : address.port;
    const name = `${address.host}:${port}`;
    if (this.#listeners.has(name)) throw new Error(`EADDRINUSE: ${name}`);
    this.#listeners.set(name, accept);
    return { port, close: () => this.#listeners.delete(name) };
  }

  /** Pauses the listening process. */
  freeze(): void {
    this.#frozen = true;
  }

  /** Resumes the listening process and delivers its queued events. */
  thaw(): void {
    this.#frozen = false;
    for (const task of this.#deferred.splice(0)) this.later(task);
  }

  /** Runs `task` as the listening process, or queues it while that process is paused. */
  atListener(task: () => void): void {
    if (this.#frozen) this.#deferred.push(task);
    else task();
  }

  /** Whether bytes sent by `from` are dropped. */
  loses(from: FakeLink): boolean {
    return this.silent || this.mute === (from.remoteAddress === LISTENING_END ? 'listening' : 'dialling');
  }

  /** Resets all links, as if one end had crashed. */
  cutAll(): void {
    for (const end of this.ends) end.end('ECONNRESET: cut');
  }
}

class FakeLink implements Link {
  other: FakeLink | undefined;
  /** All bytes written to this end. */
  sent = Buffer.alloc(0);
  writes = 0;
  paused = false;
  #queued = 0;
  #inbox: Buffer[] = [];
  #ended = false;

  constructor(
    private readonly network: FakeNetwork,
    readonly remoteAddress: string,
    public events: LinkEvents | undefined,
  ) {
    network.ends.push(this);
  }

  write(bytes: Buffer): boolean {
    if (this.#ended) return true;
    this.writes += 1;
    this.sent = Buffer.concat([this.sent, bytes]);
    if (this.network.stuck) {
      this.#queued += bytes.length;
      return false;
    }
    if (!this.network.loses(this) && this.other !== undefined) this.other.#arrive(Buffer.from(bytes));
    // The buffer may be reused once the write returns. Overwrite it to expose code that still reads it.
    bytes.fill(0xee);
    return true;
  }

  queuedBytes(): number {
    return this.#queued;
  }

  /** Empties the send queue that built up while the network was `stuck`. */
  drain(): void {
    this.#queued = 0;
  }

  pause(): void {
    this.paused = true;
  }

  resume(): void {
    this.paused = false;
    this.#deliverLater();
  }

  close(reason: string): void {
    this.end(reason);
  }

  /** Closes both ends, after earlier writes have been delivered. */
  end(reason: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.network.later(() => {
      if (this.remoteAddress === LISTENING_END) this.network.atListener(() => this.events?.closed(reason));
      else this.events?.closed(reason);
      const { other } = this;
      if (other !== undefined && !this.network.loses(this)) other.end('the other end closed the connection');
    });
  }

  #arrive(bytes: Buffer): void {
    for (let at = 0; at < bytes.length; at += this.network.chunkBytes) {
      this.#inbox.push(Buffer.from(bytes.subarray(at, Math.min(bytes.length, at + this.network.chunkBytes))));
    }
    this.#deliverLater();
  }

  #deliverLater(): void {
    this.network.later(() => {
      if (this.remoteAddress === LISTENING_END) this.network.atListener(() => this.#deliver());
      else this.#deliver();
    });
  }

  #deliver(): void {
    while (!this.paused && !this.#ended) {
      const chunk = this.#inbox.shift();
      if (chunk === undefined) return;
      this.events?.received(chunk);
      chunk.fill(0xee);
    }
  }
}
