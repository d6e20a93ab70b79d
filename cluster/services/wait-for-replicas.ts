/**
 * `WAIT` and `WAITAOF`: counts the replicas that hold a session's last writes. Reads the current version of each key,
 * then polls all primaries until enough of them have it.
 */

import { mayHaveRows } from '../collections/key-state.js';
import { isSameSummary, summaryAt } from '../collections/replica-sync.js';
import type { Failure } from '../failure.js';
import { isReachable, type Target } from '../placement/target.js';
import type { QuorumDependencies } from '../quorum/dependencies.js';
import { GetOperation } from '../quorum/get.js';
import type { Address } from '../ring/address.js';
import type { Partition } from '../ring/slots.js';
import type { Session } from '../routing/session.js';
import { decodeObject, type ObjectBytes } from '../versioning/codec.js';
import { newestLiveSibling, versionFingerprint } from '../versioning/encoded.js';
import { covers, type VersionVector } from '../versioning/object.js';
import { getFrom } from '../wire/peer-calls.js';
import { WAIT_POLL_MS } from './limits.js';

export interface WaitOptions {
  /** The number of replicas to wait for. */
  readonly replicas: number;
  /** 0 means no timeout. */
  readonly timeoutMs: number;
  /** Whether the client has disconnected. */
  readonly isCancelled: () => boolean;
  /**
   * Set inside a transaction. Reads must then bypass the session's queue, where they would wait for that same
   * transaction.
   */
  readonly isInTransaction?: boolean;
  /** Syncs a replica to disk and resolves to whether that succeeded. If unset, replicas count without a sync. */
  readonly makeDurable?: ((target: Target) => Promise<boolean>) | undefined;
  /** Keeps the key's tombstone from being reaped, or an absent replica might never get it. Returns the release. */
  readonly holdTombstone?: (address: Address) => () => void;
}

/** A version of a key, and the nodes known to hold it with the requested durability. */
interface Watched {
  readonly address: Address;
  readonly clock: VersionVector;
  readonly fingerprint: number;
  /** Whether it is a collection whose elements have rows of their own. */
  readonly isLarge: boolean;
  /** Whether it is a deletion that replicas may reap at any moment. One that lacks the key then counts as a holder. */
  readonly mayBeReaped: boolean;
  readonly holders: Set<Target>;
}

/**
 * Waits as specified, counts the primaries that hold each of the session's last writes, and returns the lowest count.
 * If the session has written nothing, returns the number of reachable primaries of the default keyspace.
 */
export async function waitForReplicas(
  node: QuorumDependencies,
  session: Session,
  wait: WaitOptions,
): Promise<number | Failure> {
  const writes = session.unconfirmedWrites(wait.makeDurable !== undefined);
  const releases = writes.addresses.map((address) => wait.holdTombstone?.(address));
  try {
    return await countHolders(node, session, wait, writes);
  } finally {
    for (const release of releases) release?.();
  }
}

async function countHolders(
  node: QuorumDependencies,
  session: Session,
  wait: WaitOptions,
  { addresses: written, confirm }: ReturnType<Session['unconfirmedWrites']>,
): Promise<number | Failure> {
  const { clock, timers } = node.world;
  const elapsedMs = (): number => clock.monotonicUs() / 1000 + (clock.advancedMs ?? 0);
  const startedMs = elapsedMs();
  const versions = await Promise.all(written.map((one) => versionOf(node, session, one, wait.isInTransaction)));
  const watched: Watched[] = [];
  for (const [index, version] of versions.entries()) {
    const one = written[index];
    if (version !== undefined && 'code' in version) return version;
    if (version !== undefined && one !== undefined) watched.push({ address: one, ...version, holders: new Set() });
  }
  for (;;) {
    await Promise.all(watched.map((one) => pollPrimaries(node, one, wait.makeDurable)));
    const held =
      watched.length === 0 ? countReachablePrimaries(node) : Math.min(...watched.map(({ holders }) => holders.size));
    const leftMs = wait.timeoutMs - (elapsedMs() - startedMs);
    const isLate = wait.timeoutMs > 0 && leftMs <= 0;
    if (held >= wait.replicas || isLate || wait.isCancelled()) {
      // Such a key cannot lower the count of a later wait, whichever keyspace that is about.
      const nMax = Math.max(...node.keyspaces.rows().map(({ n }) => n));
      const lacking = new Set(watched.flatMap(({ address, holders }) => (holders.size < nMax ? address.name : [])));
      if (wait.isInTransaction !== true) confirm(({ name }) => !lacking.has(name));
      return held;
    }
    const pauseMs = wait.timeoutMs > 0 ? Math.min(WAIT_POLL_MS, Math.ceil(leftMs)) : WAIT_POLL_MS;
    await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
  }
}

/** Reads the key's current version. Returns undefined if not even a tombstone exists. */
function versionOf(
  node: QuorumDependencies,
  session: Session,
  address: Address,
  isInTransaction = false,
): Promise<Failure | Omit<Watched, 'address' | 'holders'> | undefined> {
  return new Promise((resolve) => {
    const read = (_state: undefined, failure: Failure | undefined, object: ObjectBytes | undefined): void => {
      if (failure !== undefined) resolve(failure);
      else if (object === undefined) resolve(undefined);
      else {
        const isLarge = mayHaveRows(object);
        const reapsEarly = node.replica.space.isEvicting || node.replica.storeMemory !== undefined;
        const mayBeReaped = reapsEarly && newestLiveSibling(object, node.world.clock.nowMs()) < 0;
        resolve({ clock: decodeObject(object).clock, fingerprint: versionFingerprint(object), isLarge, mayBeReaped });
      }
    };
    if (isInTransaction) new GetOperation(node, address, undefined, read).start();
    else session.get(address, undefined, read);
  });
}

async function pollPrimaries(
  node: QuorumDependencies,
  watched: Watched,
  makeDurable: WaitOptions['makeDurable'],
): Promise<void> {
  const { address } = watched;
  const { targets, n } = node.routes.placement(address.partition, node.keyspaces.ofRow(address).n);
  const primaries = targets.slice(0, n);
  const found = await Promise.all(
    primaries.map(async (target) => watched.holders.has(target) || (await holds(node, target, watched))),
  );
  const candidates = primaries.filter((_, at) => found[at]);
  const equal = watched.isLarge ? await withElements(node, address, candidates) : candidates;
  const added = equal.filter((target) => !watched.holders.has(target));
  const safe = await Promise.all(added.map((target) => makeDurable?.(target) ?? true));
  const holders = primaries.filter((target) => watched.holders.has(target) || safe[added.indexOf(target)]);
  // Nodes that are no longer primaries do not count.
  watched.holders.clear();
  for (const target of holders) watched.holders.add(target);
}

/**
 * Returns the candidates whose elements match those of the first one, normally the leader that runs the collection's
 * commands.
 */
async function withElements(
  node: QuorumDependencies,
  address: Address,
  candidates: readonly Target[],
): Promise<Target[]> {
  const [first, ...others] = await Promise.all(candidates.map((target) => summaryAt(node, target, address)));
  if (first === undefined || first === 'late') return [];
  return candidates.filter((_, at) => at === 0 || isSameSummary(first, others[at - 1]));
}

async function holds(
  node: QuorumDependencies,
  target: Target,
  { address, clock, fingerprint, mayBeReaped }: Watched,
): Promise<boolean> {
  if (!isReachable(target)) return false;
  if (target.peer !== undefined) {
    const response = await getFrom(target.peer, address, fingerprint);
    if (response === 'nothing') return mayBeReaped;
    return response === 'same' || (typeof response !== 'string' && covers(decodeObject(response).clock, clock));
  }
  return new Promise((resolve) => {
    node.replica.readWithoutCaching(address, {
      loaded: (failure, object) =>
        resolve(
          object === undefined ? mayBeReaped && failure === undefined : covers(decodeObject(object).clock, clock),
        ),
    });
  });
}

function countReachablePrimaries({ routes, keyspaces }: QuorumDependencies): number {
  const { targets, n } = routes.placement(0 as Partition, keyspaces.of('').n);
  return targets.slice(0, n).filter(isReachable).length;
}
