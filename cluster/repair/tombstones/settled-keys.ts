/**
 * A header and its rows cross a link in any order, so rows that look obsolete may only be waiting for their header. A
 * key is *settled* if it has not changed while all earlier writes of other sites, or of the other side of a network
 * partition, arrived.
 */

import type { QuorumDependencies } from '../../quorum/dependencies.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../versioning/codec.js';
import { newestLiveSibling, versionFingerprint } from '../../versioning/encoded.js';

interface Observation {
  readonly header: string;
  readonly checksum: number | undefined;
  readonly at: number;
  readonly owner: Address;
}

export class SettledKeys {
  readonly #observed = new Map<string, Observation>();

  constructor(
    private readonly node: Pick<QuorumDependencies, 'horizon' | 'hybridClock' | 'replica' | 'site' | 'world'>,
  ) {}

  /** With `isSweeping`, changes to the rows are ignored, because the sweep itself causes them. */
  isSettled(owner: Address, object: ObjectBytes | null, isSweeping: boolean): boolean {
    const { horizon, hybridClock, replica, world } = this.node;
    if (!horizon.mayConflict(owner)) return true;
    const header =
      object === null ? '' : `${versionFingerprint(object)} ${newestLiveSibling(object, world.clock.nowMs())}`;
    const checksum = replica.elements.knownSummary(owner)?.sum;
    const before = this.#observed.get(owner.name);
    if (before?.header === header && (isSweeping || before.checksum === checksum)) return before.at < horizon.of(owner);
    this.#observed.set(owner.name, { owner, header, checksum, at: hybridClock.nowUs() });
    return false;
  }

  /** Forgets all keys except those that `isKept` accepts, and reports the size of those that still wait. */
  retain(isKept: (owner: Address) => boolean): void {
    for (const [name, { owner }] of this.#observed) if (!isKept(owner)) this.#observed.delete(name);
    const { replica, site } = this.node;
    let bytes = 0;
    for (const { at, owner } of this.#observed.values())
      if (at >= site.horizon) bytes += replica.elements.bytesOf(owner);
    site.retained.elementBytes = Math.round(bytes);
  }
}
