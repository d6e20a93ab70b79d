/**
 * Notices when the quorums of a search may miss another node's writes, because its keyspaces differ. Each write uses
 * its own node's settings, so replacing that node in a search is not enough.
 */

import type { ClusterNode } from '../../../cluster/node.js';
import type { Keyspaces, Quorums } from '../../../cluster/placement/keyspaces/keyspaces.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { RegisteredIndex } from '../registry/index-registry.js';
import { startsOf } from '../registry/shards.js';

export const QUORUMS_DIFFER = 'TRYAGAIN the nodes differ in the N, R or W of a keyspace that the index overlaps';

type Node = Pick<ClusterNode, 'keyspaceAgreement' | 'keyspaces' | 'leaders' | 'membership'>;

export class KeyspaceChanges {
  /** What a peer had before its restart. Its last writes reach the new replicas only when it catches up again. */
  readonly #former = new Map<NodeId, { readonly keyspaces: Keyspaces<Quorums>; readonly caughtUpEpoch: number }>();

  constructor(private readonly node: Node) {
    const { keyspaceAgreement, leaders } = node;
    keyspaceAgreement.onReplaced = (id, keyspaces) => {
      if (!leaders.isNodeCaughtUp({ id, peer: undefined }))
        this.#former.set(id, { keyspaces, caughtUpEpoch: leaders.caughtUpEpochOf(id) });
    };
  }

  /** Whether a member may have acknowledged writes to the index's keys that a read quorum lacks. */
  affect({ definition: { prefixes } }: RegisteredIndex): boolean {
    const { keyspaceAgreement, keyspaces: own, leaders, membership } = this.node;
    for (const [id, { caughtUpEpoch }] of this.#former)
      if (leaders.caughtUpEpochOf(id) !== caughtUpEpoch) this.#former.delete(id);
    const conflicts = (other: Keyspaces<Quorums> | undefined): boolean =>
      other !== undefined &&
      startsOf(prefixes, [...own.rows(), ...other.rows()]).some((key) => !areCompatible(own.of(key), other.of(key)));
    return membership
      .nodes()
      .some(
        ({ id }) => conflicts(keyspaceAgreement.differingKeyspacesOf(id)) || conflicts(this.#former.get(id)?.keyspaces),
      );
  }
}

/** Strict keys ignore R and W, and without R + W > N a search need not see every write. */
function areCompatible(a: Quorums, b: Quorums): boolean {
  if (a.n !== b.n) return false;
  const sees = (reader: Quorums, writer: Quorums): boolean => reader.r + writer.w > a.n;
  if (a.strict === true || b.strict === true || !sees(a, a) || !sees(b, b)) return true;
  return sees(a, b) && sees(b, a);
}
