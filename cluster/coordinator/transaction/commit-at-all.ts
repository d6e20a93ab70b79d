/**
 * The end of a transaction of several leads whose keys have the same replicas, all of which can be reached. Its objects need not go
 * through the leads then: each replica, and so each lead, gets all of them at once.
 *
 * ```
 *   node of the client                          the other replicas
 *   commit, all objects ─────────────────────> merge them in one step, and let the keys go that they lead
 *   merges them too      <──────────────────── W - 1 have them
 *   let go ──────────────────────────────────> a little later, for many transactions at once
 * ```
 */
import { ask } from '../../background/peer-calls.js';
import type { Failure } from '../../failure.js';
import { isReachable, type Target } from '../../placement/target.js';
import { type DurabilityPlan, durabilityPlan } from '../../quorum/durability.js';
import { GROUP_ROWS_MAX } from '../../quorum/limits.js';
import { beforeWriting, isNothingDone } from '../../quorum/outcome.js';
import { type Durability, REFUSED, STORED } from '../../replica/replica.js';
import { NO_ROOM, whenKnown } from '../../replica/when-known.js';
import type { NodeId } from '../../ring/ring.js';
import { highestCounter } from '../../version/encoded.js';
import { readable } from '../../wire/byte-fields.js';
import type { Peer } from '../../wire/peer.js';
import { QUERY_KIND } from '../../wire/queries.js';
import type { Coordination } from '../coordination.js';
import { letGoAt } from './let-go.js';
import { encodeQuestion, failureIn } from './message.js';
import type { ChangedKey } from './taken.js';
import { writeAll } from './write-all.js';

/** The replicas of all keys of a transaction. */
export interface SharedReplicas {
  readonly self: NodeId;
  readonly peers: readonly Peer[];
  /** How many others must have the objects, before this node merges them too. */
  readonly needed: number;
  readonly plan: DurabilityPlan;
}

/** Undefined: the keys have no such replicas, or these are not all there, or the leads are others. */
export function sharedReplicas(
  node: Coordination,
  changed: readonly ChangedKey[],
  leads: readonly Target[],
): SharedReplicas | undefined {
  const [first] = changed;
  if (first === undefined || changed.length > GROUP_ROWS_MAX) return undefined;
  const { keyspaces, routes } = node;
  const keyspace = keyspaces.ofRow(first.address);
  const { targets, n, written, ownPlace, isPrimary, group } = routes.placement(first.address.partition, keyspace.n);
  const primaries = targets.slice(0, n);
  if (!isPrimary || written > n || !primaries.every(isReachable)) return undefined;
  if (!leads.every((lead) => primaries.includes(lead))) return undefined;
  const { w, sloppy, durability } = keyspace;
  const isShared = changed.every(({ address }) => {
    const its = keyspaces.ofRow(address);
    const isSame = its === keyspace || (its.w === w && its.sloppy === sloppy && its.durability === durability);
    return isSame && routes.placement(address.partition, its.n).group === group;
  });
  if (!isShared) return undefined;
  const self = primaries[ownPlace];
  if (self === undefined) return undefined;
  const peers = primaries.flatMap(({ peer }) => peer ?? []);
  const needed = Math.max(1, Math.min(w, n) - 1);
  return { self: self.id, peers, needed, plan: durabilityPlan(keyspace) };
}

const NOTHING: readonly ChangedKey[] = [];

/** What has changed of the keys of one lead. */
export interface Led {
  readonly lead: Target;
  readonly own: readonly ChangedKey[];
}

/** Writes what has changed, and gives the keys back. `led` has the same as `changed`, by lead. Never rejects. */
export async function commitAtAll(
  node: Coordination,
  id: number,
  { self, peers, needed, plan }: SharedReplicas,
  led: readonly Led[],
  changed: readonly ChangedKey[],
): Promise<Failure | undefined> {
  const { takenKeys, writes, counters, routes } = node;
  const bytes = changed.reduce((sum, { object }) => sum + object.length, 0);
  const ledBy = (peer: Peer | undefined) => led.find(({ lead }) => lead.peer === peer)?.own ?? NOTHING;
  counters.coordinated_puts += changed.length;
  writes.begin(bytes);
  /** Whether a peer has written it, or may have. */
  let mayHave = false;
  const answers = peers.map(async (peer) => {
    const own = ledBy(peer);
    const all = ownFirst(own, led);
    const question = { kind: 'commit', id, own: own.length, changed: all, durability: plan.remote } as const;
    const answer = await ask(peer, QUERY_KIND.transaction, encodeQuestion(question, routes.partitionCount));
    const refusal = typeof answer === 'string' ? undefined : readable(() => failureIn(answer));
    mayHave ||= refusal === undefined || !isNothingDone(beforeWriting(refusal));
    return typeof answer !== 'string' && answer[0] === 0;
  });
  // This node last: if it dies on the way, others know what the transaction has written.
  const areSafe = await areEnough(answers, needed);
  const own = ledBy(undefined);
  const failure = await new Promise<Failure | undefined>((resolve) => {
    takenKeys.commit(self, id, ownFirst(own, led), own.length, resolve, plan.local);
  });
  const isRefused = Promise.all(answers).then(() => !mayHave && failure !== undefined && isNothingDone(failure));
  const finish = async (): Promise<Failure | undefined> => {
    if (areSafe && failure === undefined) return undefined;
    // Where this node alone has no room, the others are enough without it.
    if (areSafe && !plan.localRequired && (await areEnough(answers, needed + 1))) return undefined;
    if (failure !== undefined && isNothingDone(failure) && (await isRefused)) return failure;
    // Once any of it is written, all of it has to be.
    return new Promise((resolve) => writeAll(node, changed, 'part', resolve));
  };
  const finished = finish();
  // A lead that has missed it keeps its keys until others have it.
  void Promise.all([finished, isRefused, ...answers]).then(([, isNothing, ...each]) => {
    writes.end(bytes);
    void letGoAt(node, { id: self, peer: undefined }, id, own.length > 0 && !isNothing);
    for (const [at, peer] of peers.entries()) {
      if (each[at] === true) takenKeys.letGoLater(peer, id);
      else {
        void letGoAt(node, { id: peer.id, peer }, id, ledBy(peer).length > 0 && !isNothing);
        // What it has missed it gets as any node that was away.
        if (!peer.reachable()) for (const { address } of changed) node.hints.note(peer.id, address);
      }
    }
  });
  return finished;
}

/** All that has changed, beginning with the keys of one lead. */
export function ownFirst(own: readonly ChangedKey[], led: readonly Led[]): readonly ChangedKey[] {
  const others = led.filter((each) => each.own !== own);
  return others.length === 0 ? own : own.concat(...others.map((each) => each.own));
}

/**
 * Merges objects into this node's own replica, in one step. `merged` is called when all reads here include them, `done` when
 * they are as safe as asked.
 */
export function mergeAll(
  { replica, hybridClock }: Coordination,
  changed: readonly ChangedKey[],
  durability: Durability,
  merged: () => void,
  done: (failure: Failure | undefined) => void,
): void {
  const addresses = changed.map(({ address }) => address);
  const objects = changed.map(({ object }) => object);
  for (const { address, object } of changed) {
    hybridClock.observe(highestCounter(object));
    replica.ahead.expectRow(address);
  }
  replica.ahead.fetch();
  whenKnown(replica, addresses, (unknown) => {
    replica.ahead.again();
    const rows = { addresses, objects, isWhole: true };
    const answer = unknown ? undefined : replica.writeTogether(rows, true, durability, { stored: done });
    if (answer === undefined) {
      done(unknown ?? NO_ROOM);
      return;
    }
    if (answer !== REFUSED) merged();
    if (answer === STORED) done(undefined);
  });
}

/** Whether so many of the answers are yes. Does not wait for the others. */
function areEnough(answers: readonly Promise<boolean>[], needed: number): Promise<boolean> {
  return new Promise((resolve) => {
    let [yes, no] = [0, 0];
    for (const answer of answers) {
      void answer.then((isYes) => {
        if (isYes) yes++;
        else no++;
        if (yes >= needed) resolve(true);
        else if (answers.length - no < needed) resolve(false);
      });
    }
  });
}
