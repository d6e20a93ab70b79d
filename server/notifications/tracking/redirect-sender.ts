/** Sends invalidations to `REDIRECT` targets on other nodes (`net/cluster-clients/README.md`). */
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { Peer } from '../../../cluster/wire/peer.js';
import { CLIENT_CALLS } from '../../net/cluster-clients/client-calls.js';
import { HEARTBEAT_MS, QUEUED_BYTES_MAX, QUEUED_KEY_BYTES } from '../../net/cluster-clients/limits.js';
import type { PeerClients } from '../../net/cluster-clients/peer-clients.js';

/** Key names, or undefined for all keys. */
type Invalidation = readonly string[] | undefined;

interface Stream {
  readonly id: number;
  readonly peer: Peer;
  readonly heartbeat: Timer;
  readonly targets: Set<number>;
  /** The targets that no request has reached yet. Their tracking clients still wait for `flush`. */
  readonly added: Set<number>;
  queued: Map<number, Invalidation[]>;
  queuedBytes: number;
  /** Resolves when the latest request has ended. */
  sent: Promise<void>;
  /** Whether that request has yet to take the queue. */
  isScheduled: boolean;
  /** Whether the target's node holds no lease for the stream. */
  isFirst: boolean;
}

export class RedirectSender {
  /** Called when targets have disconnected, or their stream has failed and may have lost invalidations. */
  onBroken: (targets: ReadonlySet<number>, cause: 'disconnected' | 'failed') => void = () => undefined;
  readonly #byPeer = new Map<Peer, Stream>();
  readonly #byTarget = new Map<number, Stream>();

  constructor(
    private readonly timers: Timers,
    private readonly peerClients: Pick<PeerClients, 'call'>,
    private readonly nextStreamId: () => number,
  ) {}

  /** Adds a client of `peer` as a target. Its node learns of that with the next request. */
  add(target: number, peer: Peer): void {
    const stream = this.#byPeer.get(peer) ?? this.#open(peer);
    if (!stream.targets.has(target)) stream.added.add(target);
    stream.targets.add(target);
    this.#byTarget.set(target, stream);
    this.#queueOf(stream, target);
  }

  /** Returns false if the target is unknown. */
  send(target: number, names: Invalidation): boolean {
    const stream = this.#byTarget.get(target);
    if (stream === undefined) return false;
    this.#queueOf(stream, target).push(names);
    for (const name of names ?? ['']) stream.queuedBytes += QUEUED_KEY_BYTES + name.length;
    if (stream.queuedBytes > QUEUED_BYTES_MAX) {
      for (const [id, queue] of stream.queued) if (queue.length > 0) stream.queued.set(id, [undefined]);
      stream.queuedBytes = 0;
    }
    void this.#schedule(stream);
    return true;
  }

  /** Resolves when the target's node has passed on all earlier invalidations, or `onBroken` has been called. */
  async flush(target: number): Promise<void> {
    const stream = this.#byTarget.get(target);
    if (stream !== undefined) await this.#schedule(stream);
  }

  close(): void {
    for (const stream of this.#byPeer.values()) this.#remove(stream, new Set(stream.targets));
  }

  #open(peer: Peer): Stream {
    const heartbeat = this.timers.every(HEARTBEAT_MS, () => {
      // The response then names every target that has disconnected.
      for (const target of stream.targets) this.#queueOf(stream, target);
      void this.#schedule(stream);
    });
    const stream: Stream = {
      id: this.nextStreamId(),
      peer,
      heartbeat,
      targets: new Set(),
      added: new Set(),
      queued: new Map(),
      queuedBytes: 0,
      sent: Promise.resolve(),
      isScheduled: false,
      isFirst: true,
    };
    this.#byPeer.set(peer, stream);
    return stream;
  }

  #queueOf({ queued }: Stream, target: number): Invalidation[] {
    const queue = queued.get(target) ?? [];
    queued.set(target, queue);
    return queue;
  }

  #schedule(stream: Stream): Promise<void> {
    if (!stream.isScheduled) stream.sent = stream.sent.then(() => this.#transmit(stream));
    stream.isScheduled = true;
    return stream.sent;
  }

  async #transmit(stream: Stream): Promise<void> {
    const { id, peer, queued, targets, isFirst } = stream;
    stream.isScheduled = false;
    stream.queued = new Map();
    stream.queuedBytes = 0;
    if (targets.size === 0) return;
    const gone = await this.peerClients.call(peer, CLIENT_CALLS.invalidate, { stream: id, isFirst, byTarget: queued });
    stream.isFirst = false;
    if (gone === undefined) return this.#fail(stream, isFirst ? [] : [...stream.added], queued);
    for (const target of queued.keys()) stream.added.delete(target);
    if (gone.length === 0) return;
    const broken = new Set(gone);
    this.#remove(stream, broken);
    this.onBroken(broken, 'disconnected');
  }

  /** The stream may have ended before the `spared` targets joined it, as after a restart, so they get a new one. */
  async #fail(stream: Stream, spared: readonly number[], lost: Stream['queued']): Promise<void> {
    const broken = new Set([...stream.targets].filter((target) => !spared.includes(target)));
    const queued = new Map(stream.queued);
    this.#remove(stream, new Set(stream.targets));
    for (const target of spared) {
      this.add(target, stream.peer);
      // A client that changes its target has cached keys already.
      for (const queues of [lost, queued]) for (const names of queues.get(target) ?? []) this.send(target, names);
    }
    if (broken.size > 0) this.onBroken(broken, 'failed');
    await Promise.all(spared.map((target) => this.flush(target)));
  }

  #remove(stream: Stream, targets: ReadonlySet<number>): void {
    for (const target of targets) {
      stream.targets.delete(target);
      stream.added.delete(target);
      stream.queued.delete(target);
      if (this.#byTarget.get(target) === stream) this.#byTarget.delete(target);
    }
    if (stream.targets.size > 0) return;
    stream.heartbeat.stop();
    this.#byPeer.delete(stream.peer);
  }
}
