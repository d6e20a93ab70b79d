/**
 * HOT PATH. An *anchor* stands for the undeclared keys of a program. It is the start of a key, as far as that decides
 * the key's leader. The program is routed, queued and batched as if it had declared it.
 */

import { bytesOfText } from '../bytes/short-bytes.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { placementOf } from '../quorum/key-placement.js';
import type { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import type { Features } from '../wire/versions.js';
import type { Executor } from './executor.js';
import { toRead, type WantedKey } from './locked-key.js';

const FIRST_PARTITION = 0 as Partition;

export class Anchors {
  constructor(
    private readonly quorum: QuorumDependencies,
    private readonly executor: Pick<Executor, 'soleLeader' | 'mayHost'>,
    private readonly features: Features,
  ) {}

  /** Whether an anchor could locate a program better than its one declared key, if it has any. */
  mayHelp(declared: Address | undefined): boolean {
    const { keyspaces, routes } = this.quorum;
    const isAlone = routes.placement(FIRST_PARTITION, keyspaces.of('').n).targets.length === 1;
    if (isAlone || !this.features.has('anchors')) return false;
    return declared === undefined || routes.partitioner.placedLength(bytesOfText(declared.key)) === 0;
  }

  /**
   * Returns the key itself, unless it has a hash tag, a placement pattern or a claimed prefix. That prefix is a guess,
   * so no program waits for its lock.
   */
  of(address: Address): WantedKey {
    const { leaders, routes } = this.quorum;
    const key = bytesOfText(address.key);
    const length =
      routes.partitioner.placedLength(key) ||
      leaders.claimOn(placementOf(this.quorum, address), address)?.prefix.length;
    if (length === undefined) return toRead(address);
    const anchor = {
      address: routes.partitioner.intern(address.db, key.subarray(0, length)),
      reads: true,
      isGuess: true,
    };
    // A keyspace with a longer prefix may separate the two.
    return this.executor.soleLeader([anchor, toRead(address)]) === undefined ? toRead(address) : anchor;
  }

  mayHost(keys: readonly WantedKey[]): boolean {
    return this.executor.mayHost(keys);
  }
}
