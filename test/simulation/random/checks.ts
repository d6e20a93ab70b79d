/** The invariants of a simulation run. Each check only reads the recorded history and reports through `violation`. */
import { decodeObject, encodeObject } from '../../../cluster/versioning/codec.js';
import { withoutExpired } from '../../../cluster/versioning/expired.js';
import { foldSiblings } from '../../../cluster/versioning/folded.js';
import { isLive, type VersionedObject } from '../../../cluster/versioning/object.js';
import type { History, Request } from './history.js';
import { type DotName, dotName, type Ledger } from './ledger.js';

const END_OF_TIME_MS = Number.MAX_SAFE_INTEGER;

type Violation = (text: string) => void;

/**
 * At the end, every acknowledged write must be a sibling, be causally superseded by one, or have been reaped (see
 * `Ledger.excusedOf`).
 */
export function checkNoLostWrite(
  history: History,
  ledger: Ledger,
  finalObject: (key: string) => VersionedObject | undefined,
  violation: Violation,
): void {
  const histories = new Map<string, ReadonlySet<DotName>>();
  for (const request of history.requests) {
    // Increments are checked as a sum (`CounterChecker`).
    if (request.outcome !== 'acknowledged' || request.kind === 'get' || request.kind === 'increment') continue;
    let final = histories.get(request.key);
    if (final === undefined) {
      final = new Set([...ledger.historyOf(request.key, finalObject(request.key)), ...ledger.excusedOf(request.key)]);
      histories.set(request.key, final);
    }
    if (!isIn(final, writtenAs(request, history, ledger), ledger))
      violation(`lost write: ${describe(request)} was acknowledged`);
  }
}

/** No client may see a value that was never written to that key. */
export function checkNoInvention(
  history: History,
  ledger: Ledger,
  finalObject: (key: string) => VersionedObject | undefined,
  violation: Violation,
): void {
  const check = (request: Request | undefined, key: string, object: VersionedObject | undefined): void => {
    for (const sibling of object?.siblings ?? []) {
      const reason = ledger.inventionIn(key, sibling);
      if (reason === undefined) continue;
      violation(`invention: ${request === undefined ? `${key} at the end` : describe(request)}: ${reason}`);
    }
  };
  const keys = new Set<string>();
  for (const request of history.requests) {
    keys.add(request.key);
    check(request, request.key, request.object);
  }
  for (const key of keys) check(undefined, key, finalObject(key));
}

/** A deleted value, or one that a deleted value had replaced, must not come back, even after its tombstone is gone. */
export function checkNoResurrection(
  history: History,
  ledger: Ledger,
  finalObject: (key: string) => VersionedObject | undefined,
  nowMs: number,
  violation: Violation,
): void {
  const deletes = new Map<string, DotName[]>();
  for (const { kind, key, dot, outcome } of history.requests) {
    const of = deletes.get(key) ?? [];
    deletes.set(key, of);
    if (kind === 'delete' && outcome === 'acknowledged' && dot !== undefined) of.push(dot);
  }
  for (const [key, dots] of deletes) {
    if (ledger.wasTruncated(key)) continue;
    const gone = new Set([...ledger.pastOf(key, dots), ...ledger.reapedOf(key)]);
    for (const sibling of finalObject(key)?.siblings ?? []) {
      const name = dotName(sibling.dot);
      if (gone.has(name) && isLive(sibling, nowMs)) violation(`resurrection: ${key} holds ${name}, which was deleted`);
    }
  }
}

/** All replicas of a key must hold the same bytes. `replicas` maps each key to the record on each primary. */
export function checkConvergence(
  replicas: ReadonlyMap<string, ReadonlyMap<string, Buffer | undefined>>,
  violation: Violation,
): void {
  for (const [key, byHost] of replicas) {
    const [first, ...others] = [...byHost.values()].map((bytes) => bytes && lastingPart(bytes));
    const same = others.every((other) =>
      first === undefined || other === undefined ? first === other : first.equals(other),
    );
    if (same) continue;
    violation(
      `no convergence: ${key}: ${[...byHost].map(([host, bytes]) => `${host} ${summarize(bytes)}`).join('; ')}`,
    );
  }
}

/**
 * A record without the data that a TTL ends, followed by the values that readers see once all TTLs have passed. Each
 * replica strips expired data by its own clock, and may have done so before a concurrent sibling arrived.
 */
function lastingPart(bytes: Buffer): Buffer {
  const { clock, siblings } = decodeObject(withoutExpired(bytes, END_OF_TIME_MS));
  const stripped = siblings.map((each) => withoutExpired(encodeObject({ clock, siblings: [each] }), END_OF_TIME_MS));
  const visible = foldSiblings(siblings, END_OF_TIME_MS).filter((value) => isLive(value, END_OF_TIME_MS));
  return Buffer.concat([encodeObject({ clock, siblings: visible }), ...stripped]);
}

/** Formats a record as its version vector and sibling dots, without values. */
function summarize(bytes: Buffer | undefined): string {
  if (bytes === undefined) return 'nothing';
  const { clock, siblings } = decodeObject(bytes);
  const seen = [...clock].map(([actor, counter]) => dotName({ actor, counter })).join(' ');
  return `has seen ${seen}, holds ${siblings.map(({ dot, tombstone }) => `${dotName(dot)}${tombstone ? '†' : ''}`).join(' ')}`;
}

/**
 * A get must see, or see a causal successor of, every write that was acknowledged before it began and every earlier
 * write of its session. This holds for keys with R + W > N (`overlaps`), provided that no fault has destroyed an
 * acknowledged write.
 */
export function checkReads(
  history: History,
  ledger: Ledger,
  overlaps: (key: string) => boolean,
  violation: Violation,
): void {
  const writes = new Map<string, Request[]>();
  for (const request of history.requests) {
    if (request.kind === 'get' || request.kind === 'increment' || request.outcome !== 'acknowledged') continue;
    const ofKey = writes.get(request.key) ?? [];
    ofKey.push(request);
    writes.set(request.key, ofKey);
  }
  /** Caches causal histories by key and version, since many reads return the same version. */
  const histories = new Map<string, ReadonlySet<DotName>>();
  for (const get of history.requests) {
    if (get.kind !== 'get' || get.outcome !== 'acknowledged' || !overlaps(get.key)) continue;
    const found = (get.object?.siblings ?? []).map(({ dot }) => dotName(dot)).join(' ');
    const version = `${get.key} ${found}`;
    const seen = histories.get(version) ?? seenIn(get, ledger);
    histories.set(version, seen);
    for (const write of writes.get(get.key) ?? []) {
      const before = (write.endedAt ?? Number.POSITIVE_INFINITY) < get.startedAt;
      const sameSession = write.session === get.session && write.startedAt < get.startedAt;
      if ((before || sameSession) && !isIn(seen, writtenAs(write, history, ledger), ledger)) {
        violation(`stale read: ${describe(get)} did not see ${describe(write)}`);
      }
    }
  }
}

function seenIn(get: Request, ledger: Ledger): ReadonlySet<DotName> {
  return new Set([...ledger.historyOf(get.key, get.object), ...ledger.excusedOf(get.key)]);
}

/**
 * Of the puts that a session has queued on a key, only the last is written. All of them return its object, unless that
 * is too large for a leader's reply.
 */
function writtenAs(put: Request, { requests }: History, ledger: Ledger): Request {
  const returned = put.object?.siblings.map(({ dot }) => dotName(dot));
  if (put.kind !== 'put' || ledger.dotsOf(put.id).length > 0) return put;
  const isQueuedAfter = ({ kind, key, session, startedAt }: Request): boolean =>
    kind === 'put' &&
    key === put.key &&
    session === put.session &&
    startedAt > put.startedAt &&
    startedAt < (put.endedAt ?? 0);
  const isWritten = (other: Request): boolean =>
    isQueuedAfter(other) && ledger.dotsOf(other.id).some((name) => returned?.includes(name) ?? true);
  return requests.find(isWritten) ?? put;
}

function isIn(history: ReadonlySet<DotName>, request: Request, ledger: Ledger): boolean {
  const dots = request.dot === undefined ? ledger.dotsOf(request.id) : [request.dot];
  return dots.some((name) => history.has(name));
}

function describe({ id, kind, key, host, session, object }: Request): string {
  const siblings = (object?.siblings ?? []).map(({ dot }) => dotName(dot)).join(' ');
  return `${kind} ${id} of ${key} at ${host}, session ${session}${siblings && `, which left ${siblings},`}`;
}
