/**
 * Delivers the hinted writes for one node, as ordinary PUTs.
 *
 * ```
 *   idle --reachable, hints, not backing off--> delivering: slice, slice, ... --no hint left--> idle
 *                                                   \__ errors, unreachable --> backing off, 1 s to 60 s
 * ```
 *
 * Each slice of hints passes the background throttle and is sent concurrently. A hint is done when the target has
 * acknowledged the current local version. A key that was written meanwhile is delivered again.
 */

import { readLocal } from '../../background/replica-calls.js';
import { chunksOf } from '../../bytes/chunks.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { putTo } from '../../wire/peer-calls.js';
import { type HandoffNode, handoffDurability } from './handoff-node.js';
import type { Hint, HintIndex } from './hint-index.js';
import { BACK_OFF_MAX_MS, BACK_OFF_MIN_MS, SLICE_BYTES_MAX, SLICE_HINTS } from './limits.js';

/** Receives notifications of finished hints. */
export interface DeliveryOwner {
  /** The target has the version `fingerprint`, and this node still holds the same one. */
  delivered(hint: Hint, fingerprint: number): void;
  /** The hinted object no longer exists on this node. */
  gone(hint: Hint): void;
}

export class HintDelivery {
  #running: Promise<void> | undefined;
  #backOffMs = 0;
  #notBeforeUs = 0;
  /** Whether to log the next delivery, because the target has just come back. */
  #shouldLog = true;
  #stopped = false;

  constructor(
    private readonly node: HandoffNode,
    private readonly index: HintIndex,
    private readonly peer: Peer,
    private readonly owner: DeliveryOwner,
  ) {}

  get delivering(): boolean {
    return this.#running !== undefined;
  }

  /** Begins to deliver, if there are hints and nothing prevents it. */
  wake(): void {
    if (this.#stopped || this.#running !== undefined || !this.#hasWork()) return;
    if (this.node.world.clock.monotonicUs() < this.#notBeforeUs) return;
    this.#running = this.#run().finally(() => {
      this.#running = undefined;
    });
  }

  /** Call when the target reconnects. Resets the backoff. */
  reachable(): void {
    this.#backOffMs = 0;
    this.#notBeforeUs = 0;
    this.#shouldLog = true;
    this.wake();
  }

  /** Stops after the current slice. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
  }

  #hasWork(): boolean {
    return this.peer.reachable() && this.index.countOf(this.peer.id) > 0;
  }

  async #run(): Promise<void> {
    const node = this.peer.id;
    const hints = this.index.countOf(node);
    const shouldLog = this.#shouldLog;
    this.#shouldLog = false;
    if (shouldLog) this.node.world.log.info({ node, hints }, 'hinted handoff started');
    let succeeded = true;
    while (succeeded && !this.#stopped && this.#hasWork()) succeeded = await this.#pass();
    const left = this.index.countOf(node);
    if (succeeded) this.#backOffMs = 0;
    else this.#backOff();
    if (shouldLog && left === 0) this.node.world.log.info({ node }, 'hinted handoff finished');
  }

  /** Tries to deliver each hint once. Returns whether the target accepted all of them. */
  async #pass(): Promise<boolean> {
    let failures = 0;
    for (const slice of chunksOf(this.index.of(this.peer.id), SLICE_HINTS)) {
      if (!(await this.node.throttle.admit('hints', slice.length))) {
        // The node is stopping. The throttle would reject every retry immediately, causing a busy loop.
        this.#stopped = true;
      }
      if (this.#stopped) return true;
      const failed = await this.#deliver(slice);
      failures += failed;
      // Continue if only some objects were rejected. Back off if the whole slice failed.
      if (failed === slice.length || !this.peer.reachable()) return false;
    }
    return failures === 0;
  }

  /** Returns how many hints could not be delivered. */
  async #deliver(slice: readonly Hint[]): Promise<number> {
    const sent: Promise<boolean>[] = [];
    let failed = 0;
    let bytes = 0;
    for (const hint of slice) {
      const { version } = hint;
      const object = await readLocal(this.node.replica, hint.address);
      if (object === 'unreadable') {
        failed++;
      } else if (object === null) {
        if (hint.version === version) this.owner.gone(hint);
      } else {
        if (bytes > 0 && bytes + object.length > SLICE_BYTES_MAX) {
          await Promise.all(sent);
          bytes = 0;
        }
        bytes += object.length;
        sent.push(this.#send(hint, version, object));
      }
    }
    for (const isDelivered of await Promise.all(sent)) if (!isDelivered) failed++;
    return failed;
  }

  async #send(hint: Hint, version: number, object: ObjectBytes): Promise<boolean> {
    const { replica } = this.node;
    const fingerprint = versionFingerprint(object);
    const durability = handoffDurability(this.node, hint.address);
    if (!(await putTo(this.peer, hint.address, object, durability))) return false;
    const held = await readLocal(replica, hint.address);
    // Keys written meanwhile are delivered in the next pass.
    if (hint.version !== version || held === 'unreadable') return true;
    if (held === null) this.owner.gone(hint);
    else if (versionFingerprint(held) === fingerprint) this.owner.delivered(hint, fingerprint);
    return true;
  }

  #backOff(): void {
    this.#backOffMs = Math.min(BACK_OFF_MAX_MS, Math.max(BACK_OFF_MIN_MS, this.#backOffMs * 2));
    this.#notBeforeUs = this.node.world.clock.monotonicUs() + this.#backOffMs * 1000;
  }
}
