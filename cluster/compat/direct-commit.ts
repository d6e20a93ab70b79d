/**
 * The commit of a batch whose keys all have the same reachable replicas, as on three nodes. The rows need not go through the leaders: every
 * replica, and so every leader, gets all of them in one step.
 *
 * ```
 *   node of the batch                           the other replicas
 *   commit, all rows ─────────────────────────> merge them, and unlock the keys that they lead
 *   merges them too   <──────────────────────── W - 1 have them
 *   let go ───────────────────────────────────> a little later, for many batches at once
 * ```
 */

import { readable } from '../bytes/byte-fields.js';
import type { CommitPart } from '../executor/remote-leaders.js';
import type { Failure } from '../failure.js';
import { isReachable } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { type DurabilityPlan, durabilityPlan } from '../quorum/durability.js';
import { placementOf } from '../quorum/key-placement.js';
import { GROUP_ROWS_MAX } from '../quorum/limits.js';
import { beforeWriting, isNothingDone } from '../quorum/outcome.js';
import { QUORUM_MET, QUORUM_PENDING, Tally } from '../quorum/tally.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Peer } from '../wire/peer.js';
import { ask } from '../wire/peer-calls.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { Grants } from './grants.js';
import { encodeQuestion, failureIn } from './lock-messages.js';

/** What it uses of `LockClient`. */
interface Participants {
  readonly quorum: QuorumDependencies;
  readonly grants: Grants;
  write(rows: readonly FinalRow[], scope: 'part'): Promise<Failure | undefined>;
  unlock(peer: Peer | undefined, id: number, mayLackRows: boolean): void;
  forgetLater(peer: Peer, id: number): void;
}

/** Writes the rows and releases all locks. Undefined: the keys have no such replicas, and nothing was done. Never rejects. */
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
  if (rows.length > GROUP_ROWS_MAX || !isPrimary || n === 1 || written > n || !primaries.every(isReachable))
    return undefined;
  const { w, sloppy, durability } = keyspace;
  const isShared = ({ address }: FinalRow): boolean => {
    const its = keyspaces.ofRow(address);
    const isSame = its === keyspace || (its.w === w && its.sloppy === sloppy && its.durability === durability);
    return isSame && placementOf(client.quorum, address).group === group;
  };
  if (!rows.every(isShared) || !parts.every(({ leader }) => primaries.some((target) => target.id === leader.id)))
    return undefined;
  const peers = primaries.flatMap(({ peer }) => peer ?? []);
  return commitAt(client, id, parts, peers, Math.max(1, Math.min(w, n) - 1), durabilityPlan(keyspace));
}

/** `needed`: how many peers must have the rows before this node merges them. */
async function commitAt(
  client: Participants,
  id: number,
  parts: readonly CommitPart[],
  peers: readonly Peer[],
  needed: number,
  plan: DurabilityPlan,
): Promise<Failure | undefined> {
  const { quorum, grants } = client;
  const rows = parts.flatMap((part) => part.rows);
  const bytes = rows.reduce((sum, { object }) => sum + object.length, 0);
  const partOf = (peer: Peer | undefined): Pick<CommitPart, 'rows'> =>
    parts.find(({ leader }) => leader.peer === peer) ?? { rows: [] };
  quorum.counters.coordinated_puts += rows.length;
  quorum.writes.begin(bytes);
  let mayPeerHave = false;
  const answers = peers.map(async (peer) => {
    const own = partOf(peer);
    const changed = ownFirst(own, parts);
    const question = { kind: 'commit', id, own: own.rows.length, changed, durability: plan.remote } as const;
    const answer = await ask(peer, QUERY_KIND.transaction, encodeQuestion(question, quorum.routes.partitionCount));
    const refusal = typeof answer === 'string' ? undefined : readable(() => failureIn(answer));
    mayPeerHave ||= refusal === undefined || !isNothingDone(beforeWriting(refusal));
    return typeof answer !== 'string' && answer[0] === 0;
  });
  // This node comes last: if it fails on the way, others know the commit.
  const areSafe = await areEnough(answers, needed);
  const own = partOf(undefined);
  const failure = await new Promise<Failure | undefined>((resolve) => {
    grants.commit(grants.self, id, ownFirst(own, parts), own.rows.length, resolve, plan.local);
  });
  const isRefused = Promise.all(answers).then(() => !mayPeerHave && failure !== undefined && isNothingDone(failure));
  const finish = async (): Promise<Failure | undefined> => {
    if (areSafe && failure === undefined) return undefined;
    // If only this node has no room, the others are enough.
    if (areSafe && !plan.localRequired && (await areEnough(answers, needed + 1))) return undefined;
    if (failure !== undefined && isNothingDone(failure) && (await isRefused)) return failure;
    // Once any of it is written, all of it must be.
    return client.write(rows, 'part');
  };
  const finished = finish();
  // A leader that has missed the commit keeps its locks until others have it.
  void Promise.all([finished, isRefused, ...answers]).then(([, isNothing, ...acknowledged]) => {
    quorum.writes.end(bytes);
    client.unlock(undefined, id, own.rows.length > 0 && !isNothing);
    for (const [at, peer] of peers.entries()) {
      if (acknowledged[at] === true) client.forgetLater(peer, id);
      else client.unlock(peer, id, partOf(peer).rows.length > 0 && !isNothing);
      if (acknowledged[at] !== true && !peer.reachable())
        for (const { address } of rows) quorum.hints.note(peer.id, address);
    }
  });
  return finished;
}

/** All rows, starting with those of one leader. */
export function ownFirst(own: Pick<CommitPart, 'rows'>, parts: readonly CommitPart[]): FinalRow[] {
  return own.rows.concat(...parts.filter((part) => part !== own).map(({ rows }) => rows));
}

/** Resolves as soon as it is known whether `needed` answers are true. */
function areEnough(answers: readonly Promise<boolean>[], needed: number): Promise<boolean> {
  return new Promise((resolve) => {
    const tally = new Tally(false);
    tally.expect(answers.length);
    for (const answer of answers) {
      void answer.then((isYes) => {
        if (isYes) tally.count();
        else tally.discard();
        const verdict = tally.verdict(needed);
        if (verdict !== QUORUM_PENDING) resolve(verdict === QUORUM_MET);
      });
    }
  });
}
