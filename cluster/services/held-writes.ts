/**
 * `WAIT` and `WAITAOF`: how many replicas hold the last writes of a session. It reads the present versions of the session's keys as a
 * get does. Then it asks all primaries, again and again, whether they hold these versions.
 */

import { isSameSummary, summaryAt } from '../collections/agreement.js';
import type { Failure } from '../failure.js';
import { isReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { GetOperation } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import type { Session } from '../routing/session.js';
import { decodeObject, type ObjectBytes } from '../versioning/codec.js';
import { newestKind, versionFingerprint } from '../versioning/encoded.js';
import { LARGE } from '../versioning/kinds.js';
import { covers, type VersionVector } from '../versioning/object.js';
import { getFrom } from '../wire/peer-calls.js';
import { HELD_PAUSE_MS } from './limits.js';

/** How long to wait. */
export interface HeldWait {
  /** How many copies are enough. */
  readonly copies: number;
  /** 0: without a limit. */
  readonly timeoutMs: number;
  /** Whether the client has gone. */
  readonly isOver: () => boolean;
  /** Whether the session's transaction asks. It has the keys, so whatever stands in their line would wait for its end. */
  readonly isInTransaction?: boolean;
  /** Makes safe what a replica holds, and returns whether it is. Without it any copy counts. */
  readonly makeSafe?: ((target: Target) => Promise<boolean>) | undefined;
}

/** A version of a key, and the nodes that are known to hold it, as safely as asked. */
interface Watched {
  readonly address: Address;
  readonly clock: VersionVector;
  readonly fingerprint: number;
  /** Whether it is a collection whose elements have rows of their own. */
  readonly isLarge: boolean;
  readonly holders: Set<Target>;
}

/**
 * For each key that the session wrote last: how many primaries hold its version. Returns the smallest of these numbers. If the session
 * has written nothing, it returns how many primaries of the default keyspace can be reached. Waits as `wait` says.
 */
export async function heldWrites(
  node: QuorumDependencies,
  session: Session,
  wait: HeldWait,
): Promise<number | Failure> {
  const { clock, timers } = node.world;
  const startedUs = clock.monotonicUs();
  const written = session.lastWrites();
  const versions = await Promise.all(written.map((one) => versionOf(node, session, one, wait.isInTransaction)));
  const watched: Watched[] = [];
  for (const [index, version] of versions.entries()) {
    const one = written[index];
    if (version !== undefined && 'code' in version) return version;
    if (version !== undefined && one !== undefined) watched.push({ address: one, ...version, holders: new Set() });
  }
  for (;;) {
    await Promise.all(watched.map((one) => askAll(node, one, wait.makeSafe)));
    const held = watched.length === 0 ? countInReach(node) : Math.min(...watched.map(({ holders }) => holders.size));
    const leftMs = wait.timeoutMs - (clock.monotonicUs() - startedUs) / 1000;
    const isLate = wait.timeoutMs > 0 && leftMs <= 0;
    if (held >= wait.copies || isLate || wait.isOver()) return held;
    const pauseMs = wait.timeoutMs > 0 ? Math.min(HELD_PAUSE_MS, Math.ceil(leftMs)) : HELD_PAUSE_MS;
    await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
  }
}

/** The version that a get finds now. Undefined if nothing is left of the key. */
function versionOf(
  node: QuorumDependencies,
  session: Session,
  address: Address,
  isInTransaction = false,
): Promise<Failure | Pick<Watched, 'clock' | 'fingerprint' | 'isLarge'> | undefined> {
  return new Promise((resolve) => {
    const read = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
      if (failure !== undefined) resolve(failure);
      else if (object === undefined) resolve(undefined);
      else {
        const isLarge = newestKind(object) === LARGE;
        resolve({ clock: decodeObject(object).clock, fingerprint: versionFingerprint(object), isLarge });
      }
    };
    if (isInTransaction) new GetOperation(node, address, undefined, read).start();
    else session.get(address, undefined, read);
  });
}

async function askAll(node: QuorumDependencies, watched: Watched, makeSafe: HeldWait['makeSafe']): Promise<void> {
  const { address } = watched;
  const { targets, n } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  const primaries = targets.slice(0, n);
  const found = await Promise.all(
    primaries.map(async (target) => watched.holders.has(target) || (await holds(node, target, watched))),
  );
  const holding = primaries.filter((_, at) => found[at]);
  const equal = watched.isLarge ? await withElements(node, address, holding) : holding;
  const added = equal.filter((target) => !watched.holders.has(target));
  const safe = await Promise.all(added.map((target) => makeSafe?.(target) ?? true));
  const holders = primaries.filter((target) => watched.holders.has(target) || safe[added.indexOf(target)]);
  // Nodes that are no longer primaries do not count.
  watched.holders.clear();
  for (const target of holders) watched.holders.add(target);
}

/** Those that have the same elements as the first: the lead, at which all commands of the collection run. */
async function withElements(node: QuorumDependencies, address: Address, holding: readonly Target[]): Promise<Target[]> {
  const [first, ...others] = await Promise.all(holding.map((target) => summaryAt(node, target, address)));
  if (first === undefined || first === 'late') return [];
  return holding.filter((_, at) => at === 0 || isSameSummary(first, others[at - 1]));
}

async function holds(
  node: QuorumDependencies,
  target: Target,
  { address, clock, fingerprint }: Watched,
): Promise<boolean> {
  if (!isReachable(target)) return false;
  if (target.peer !== undefined) {
    const answer = await getFrom(target.peer, address, fingerprint);
    return answer === 'same' || (typeof answer !== 'string' && covers(decodeObject(answer).clock, clock));
  }
  return new Promise((resolve) => {
    node.replica.glance(address, {
      loaded: (_failure, object) => resolve(object !== undefined && covers(decodeObject(object).clock, clock)),
    });
  });
}

function countInReach({ routes, keyspaces }: QuorumDependencies): number {
  const { targets, n } = routes.placement(0 as Partition, keyspaces.of('').n);
  return targets.slice(0, n).filter(isReachable).length;
}
