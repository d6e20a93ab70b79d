/**
 * Only for a rolling upgrade from a release before protocol 15.
 *
 * Commits a batch whose keys all have the same reachable replicas, as in a three-node cluster. The rows need not go
 * through the leaders: every replica, and thus every leader, gets all rows in one message.
 *
 * ```
 *   origin node                                 other replicas
 *   commit, all rows ─────────────────────────> merge the rows, and unlock the keys that they lead
 *   merges the rows   <──────────────────────── W - 1 acknowledgements
 *   release ──────────────────────────────────> sent shortly afterwards, for many batches at once
 * ```
 */

import { tryDecode } from '../bytes/byte-fields.js';
import type { CommitPart } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import { isReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { type DurabilityPlan, durabilityPlan } from '../quorum/durability.js';
import { placementOf } from '../quorum/key-placement.js';
import { beforeWriting, isRetryable } from '../quorum/outcome.js';
import { QUORUM_MET, QUORUM_PENDING, Tally } from '../quorum/tally.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { NodeId } from '../ring/ring.js';
import type { Peer } from '../wire/peer.js';
import { queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { LegacyCommits } from './legacy-commits.js';
import { encodeLockQuery, failureIn } from './lock-messages.js';

/** The part of `LegacyClient` that a direct commit uses. */
interface Participants {
  readonly quorum: QuorumDependencies;
  readonly commits: LegacyCommits;
  readonly self: NodeId;
  write(rows: readonly FinalRow[], scope: 'part'): Promise<Failure | undefined>;
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void;
  releaseLater(peer: Peer, id: number): void;
}

/**
 * Writes the rows and releases all locks. Returns undefined, having done nothing, unless the keys share the same
 * reachable replicas. Never rejects.
 */
export function commitDirectly(
  client: Participants,
  id: number,
  parts: readonly CommitPart[],
): Promise<Failure | undefined> | undefined {
  const { keyspaces } = client.quorum;
  const rows = parts.flatMap((part) => part.rows);
  const keyspace = keyspaces.ofRow(rows[0].address);
  const { targets, n, written, isPrimary, group } = placementOf(client.quorum, rows[0].address);
  const primaries = targets.slice(0, n);
  if (
    rows.length > client.quorum.thresholds.groupRowsMax ||
    !isPrimary ||
    n === 1 ||
    written > n ||
    !primaries.every(isReachable)
  )
    return undefined;
  const { w, sloppy, durability } = keyspace;
  const isShared = ({ address }: FinalRow): boolean => {
    const rowKeyspace = keyspaces.ofRow(address);
    // This commit counts replicas only, so writes that need zones go through their leaders.
    if (rowKeyspace.writeZones !== undefined) return false;
    const isSame =
      rowKeyspace === keyspace ||
      (rowKeyspace.w === w && rowKeyspace.sloppy === sloppy && rowKeyspace.durability === durability);
    return isSame && placementOf(client.quorum, address).group === group;
  };
  if (!rows.every(isShared) || !parts.every(({ leader }) => primaries.some((target) => target.id === leader.id)))
    return undefined;
  const peers = primaries.flatMap(({ peer }) => peer ?? []);
  return commitAt(client, id, parts, peers, Math.max(1, Math.min(w, n) - 1), durabilityPlan(keyspace));
}

/** `needed` is the number of peers that must store the rows before this node merges them locally. */
async function commitAt(
  client: Participants,
  id: number,
  parts: readonly CommitPart[],
  peers: readonly Peer[],
  needed: number,
  plan: DurabilityPlan,
): Promise<Failure | undefined> {
  const { quorum, commits } = client;
  const rows = parts.flatMap((part) => part.rows);
  const bytes = rows.reduce((sum, { object }) => sum + object.length, 0);
  const partOf = (peer: Peer | undefined): Pick<CommitPart, 'rows'> =>
    parts.find(({ leader }) => leader.peer === peer) ?? { rows: [] };
  quorum.counters.coordinated_puts += rows.length;
  quorum.writes.begin(bytes);
  let mayPeerHave = false;
  const responses = peers.map(async (peer) => {
    const own = partOf(peer);
    const changed = ownFirst(own, parts);
    const query = { kind: 'commit', id, own: own.rows.length, changed, durability: plan.remote } as const;
    const response = await queryPeer(
      peer,
      QUERY_KIND.transaction,
      encodeLockQuery(query, quorum.routes.partitionCount),
    );
    const refusal = typeof response === 'string' ? undefined : tryDecode(() => failureIn(response));
    mayPeerHave ||= refusal === undefined || !isRetryable(beforeWriting(refusal));
    return typeof response !== 'string' && response[0] === 0;
  });
  // Write locally last, so that other nodes know the commit if this node crashes midway.
  const hasQuorum = await reachesQuorum(responses, needed);
  const own = partOf(undefined);
  const failure = await new Promise<Failure | undefined>((resolve) => {
    commits.commit(client.self, id, ownFirst(own, parts), own.rows.length, resolve, plan.local);
  });
  const isRefused = Promise.all(responses).then(() => !mayPeerHave && failure !== undefined && isRetryable(failure));
  const finish = async (): Promise<Failure | undefined> => {
    if (hasQuorum && failure === undefined) return undefined;
    // If only the local write failed, for example on a full disk, the peers can form the quorum alone.
    if (hasQuorum && !plan.localRequired && (await reachesQuorum(responses, needed + 1))) return undefined;
    if (failure !== undefined && isRetryable(failure) && (await isRefused)) return failure;
    // Once any row of the batch is written, all rows must be.
    return client.write(rows, 'part');
  };
  const finished = finish();
  // A leader that missed the commit keeps its locks until other replicas have the rows.
  void Promise.all([finished, isRefused, ...responses]).then(([, wroteNothing, ...acknowledged]) => {
    quorum.writes.end(bytes);
    client.unlock(undefined, id, own.rows.length > 0 && !wroteNothing);
    for (const [at, peer] of peers.entries()) {
      if (acknowledged[at] === true) client.releaseLater(peer, id);
      else client.unlock(peer, id, partOf(peer).rows.length > 0 && !wroteNothing);
      if (acknowledged[at] !== true && !peer.reachable())
        for (const { address } of rows) quorum.hints.note(peer.id, address);
    }
  });
  return finished;
}

/** Returns all rows, with those of `own` first. */
export function ownFirst(own: Pick<CommitPart, 'rows'>, parts: readonly CommitPart[]): FinalRow[] {
  return own.rows.concat(...parts.filter((part) => part !== own).map(({ rows }) => rows));
}

/** Resolves as soon as it is known whether `needed` responses are true. */
function reachesQuorum(responses: readonly Promise<boolean>[], needed: number): Promise<boolean> {
  return new Promise((resolve) => {
    const tally = new Tally(false);
    tally.expect(responses.length);
    for (const response of responses) {
      void response.then((isYes) => {
        if (isYes) tally.count();
        else tally.discard();
        const verdict = tally.verdict(needed);
        if (verdict !== QUORUM_PENDING) resolve(verdict === QUORUM_MET);
      });
    }
  });
}
