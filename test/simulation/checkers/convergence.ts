/**
 * Checks that the cluster converges after the faults end, without read repair: all replicas of a key hold the same
 * bytes, no hints or stray copies remain, and each Merkle tree matches the stored records.
 */

import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { HASH_BYTES, keyHash, MerkleTree } from '../../../cluster/repair/anti-entropy/merkle-tree.js';
import type { Partition } from '../../../cluster/ring/slots.js';
import { objectLength, versionFingerprint } from '../../../cluster/versioning/encoded.js';
import { checkConvergence } from '../random/checks.js';
import type { Cluster } from '../world/cluster.js';
import { type DiskView, viewOf } from '../world/disk-view.js';
import type { Machine } from '../world/machine.js';
import { membershipProblems } from './membership-convergence.js';

export interface ConvergenceDependencies {
  readonly cluster: Cluster;
  readonly rows: readonly KeyspaceRow[];
  readonly keys: readonly string[];
  readonly rowOf: (key: string) => KeyspaceRow;
}

/** The object on each primary's disk, by key and host. */
export type Copies = ReadonlyMap<string, ReadonlyMap<string, Buffer | undefined>>;

export class Convergence {
  readonly #deps: ConvergenceDependencies;

  constructor(deps: ConvergenceDependencies) {
    this.#deps = deps;
  }

  /** Describes each condition that does not hold yet. Returns an empty array once the cluster has converged. */
  problems(): string[] {
    const problems = membershipProblems(this.#deps.cluster, this.#deps.rows);
    // The remaining checks require all nodes to agree on ownership.
    if (problems.length > 0) return problems;
    checkConvergence(this.copies(), (text) => problems.push(text));
    return [...problems, ...this.#hints(), ...this.#strays(), ...this.#staleTrees()];
  }

  copies(): Copies {
    const { cluster, keys, rowOf } = this.#deps;
    const views = this.#views();
    return new Map(
      keys.map((key) => {
        const primaries = cluster.primariesOf(key, rowOf(key).n);
        return [key, new Map(primaries.map((machine) => [machine.host, objectOf(views.get(machine), key)]))];
      }),
    );
  }

  #hints(): string[] {
    const problems: string[] = [];
    for (const { host, node } of this.#deps.cluster.machines) {
      const count = node?.hints.count ?? 0;
      if (count > 0) problems.push(`hints left: ${host} holds ${count}`);
    }
    return problems;
  }

  #strays(): string[] {
    const { cluster, keys, rowOf } = this.#deps;
    const views = this.#views();
    const problems: string[] = [];
    for (const key of keys) {
      const primaries = cluster.primariesOf(key, rowOf(key).n);
      for (const machine of cluster.machines) {
        if (!primaries.includes(machine) && views.get(machine)?.has(key) === true)
          problems.push(`stray copy: ${key} at ${machine.host}`);
      }
    }
    return problems;
  }

  /**
   * Finds Merkle trees that do not match their node's records. If there are none, primaries with equal records have
   * equal trees.
   */
  #staleTrees(): string[] {
    const { cluster } = this.#deps;
    const problems: string[] = [];
    for (const machine of cluster.machines) {
      const trees = new Map<Partition, MerkleTree>();
      for (const [key, record] of viewOf(machine.disk)) {
        const address = cluster.addressOf(key);
        const { partition } = address;
        const tree = trees.get(partition) ?? new MerkleTree();
        trees.set(partition, tree);
        tree.add(keyHash(address), versionFingerprint(record) | 0);
      }
      for (const { partition, built, root } of machine.node?.antiEntropy.status() ?? []) {
        if (!built) problems.push(`tree not built: partition ${partition} at ${machine.host}`);
        else if (root !== rootOf(trees.get(partition)))
          problems.push(`stale tree: partition ${partition} at ${machine.host}`);
      }
    }
    return problems;
  }

  #views(): Map<Machine, DiskView> {
    return new Map(this.#deps.cluster.machines.map((machine) => [machine, viewOf(machine.disk)]));
  }
}

function objectOf(view: DiskView | undefined, key: string): Buffer | undefined {
  const record = view?.get(key);
  return record?.subarray(0, objectLength(record));
}

function rootOf(tree: MerkleTree | undefined): string {
  const root = Buffer.alloc(HASH_BYTES);
  tree?.writeRoot(root, 0);
  return root.toString('hex');
}
