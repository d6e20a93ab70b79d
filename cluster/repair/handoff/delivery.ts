/**
 * Brings one node the writes that it has missed, as ordinary PUTs.
 *
 * ```
 *   resting --reachable, hints, not backing off--> delivering: slice, slice, ... --no hint left--> resting
 *                                                      \__ errors, unreachable --> backing off, 1 s to 60 s
 * ```
 *
 * The governor admits each slice; the requests of a slice are under way together. A hint is done when the target has
 * acknowledged the version that is still held. If the key was written meanwhile, it is delivered again.
 */

import { readHeld } from '../../background/replica-calls.js';
import { inParts } from '../../bytes/in-parts.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { versionFingerprint } from '../../versioning/encoded.js';
import type { Peer } from '../../wire/peer.js';
import { putTo } from '../../wire/peer-calls.js';
import { type HandoffNode, handoffDurability } from './handoff-node.js';
import type { Hint, HintIndex } from './hint-index.js';
import { BACK_OFF_MAX_MS, BACK_OFF_MIN_MS, SLICE_BYTES_MAX, SLICE_HINTS } from './limits.js';

/** Is told which hints are done. */
export interface DeliveryOwner {
  /** The target has the version `fingerprint`, and this node still holds the same one. */
  delivered(hint: Hint, fingerprint: number): void;
  /** There is nothing to deliver any more. */
  gone(hint: Hint): void;
}

export class Delivery {
  #running: Promise<void> | undefined;
  #backOffMs = 0;
  #notBeforeUs = 0;
  /** Whether to log the next delivery, because the target has just come back. */
  #isNews = true;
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

  /** The target can be reached again. Earlier errors no longer count. */
  reachable(): void {
    this.#backOffMs = 0;
    this.#notBeforeUs = 0;
    this.#isNews = true;
    this.wake();
  }

  /** Stops after the present slice. */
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
    const isNews = this.#isNews;
    this.#isNews = false;
    if (isNews) this.node.world.log.info({ node, hints }, 'bringing a node what it has missed');
    let isGood = true;
    while (isGood && !this.#stopped && this.#hasWork()) isGood = await this.#pass();
    const left = this.index.countOf(node);
    if (isGood) this.#backOffMs = 0;
    else this.#backOff();
    if (isNews && left === 0) this.node.world.log.info({ node }, 'the node has been brought all that it has missed');
  }

  /** Tries each hint once. Returns whether the target took all of them. */
  async #pass(): Promise<boolean> {
    let failures = 0;
    for (const slice of inParts(this.index.of(this.peer.id), SLICE_HINTS)) {
      if (!(await this.node.governor.admit('hints', slice.length))) {
        // The node stops. A further question would get the same answer at once, for ever.
        this.#stopped = true;
      }
      if (this.#stopped) return true;
      const failed = await this.#deliver(slice);
      failures += failed;
      // If the target refuses some objects, the others go on. If it refuses all, it is left alone for a while.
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
      const object = await readHeld(this.node.replica, hint.address);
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
    const held = await readHeld(replica, hint.address);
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
