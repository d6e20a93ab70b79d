import { createHash } from 'node:crypto';
import type { NodeId } from '../ring/ring.js';
import { DIGEST_BYTES, xorInto } from './membership-log.js';
import { mergeOwnership, type Ownership, type OwnershipVersion, versionOf } from './ownership.js';

/** The latest known ownership record of each node. */
export class OwnershipTable {
  readonly #byNode = new Map<NodeId, Ownership>();
  /** XOR of the hashes of all record versions. */
  readonly #digest = Buffer.alloc(DIGEST_BYTES);
  #revision = 0;

  get(node: NodeId): Ownership | undefined {
    return this.#byNode.get(node);
  }

  all(): IterableIterator<Ownership> {
    return this.#byNode.values();
  }

  get digest(): Buffer {
    return this.#digest;
  }

  /** Incremented on every change. */
  get revision(): number {
    return this.#revision;
  }

  /** Merges a received record. Returns whether the table changed. */
  merge(received: Ownership): boolean {
    const known = this.#byNode.get(received.node);
    const merged = known === undefined ? received : mergeOwnership(known, received);
    if (merged === known) return false;
    if (known !== undefined) xorInto(this.#digest, hashOfVersion(known.node, versionOf(known)));
    xorInto(this.#digest, hashOfVersion(merged.node, versionOf(merged)));
    this.#byNode.set(merged.node, merged);
    this.#revision++;
    return true;
  }

  /** Whether the local record for `node` has information that version `theirs` lacks. */
  isAheadOf(node: NodeId, theirs: OwnershipVersion | undefined): boolean {
    const known = this.#byNode.get(node);
    if (known === undefined) return false;
    if (theirs === undefined) return true;
    const own = versionOf(known);
    if (own.version !== theirs.version) return own.version > theirs.version;
    return own.dirId !== theirs.dirId;
  }

  /** Whether version `theirs` has information that the local record for `node` lacks. */
  isBehind(node: NodeId, theirs: OwnershipVersion): boolean {
    const known = this.#byNode.get(node);
    if (known === undefined) return true;
    const own = versionOf(known);
    return own.version < theirs.version || (own.version === theirs.version && own.dirId !== theirs.dirId);
  }
}

function hashOfVersion(node: NodeId, { version, dirId }: OwnershipVersion): Buffer {
  return createHash('sha1').update(`${node} ${version} ${dirId}`).digest().subarray(0, DIGEST_BYTES);
}
