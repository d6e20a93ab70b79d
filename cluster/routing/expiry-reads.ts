/**
 * HOT PATH. Lets the key's leader decide whether a plain read sees a key or field as expired. The origin's clock cannot
 * tell near a deadline: a job that began before it may still renew the key, and the leader's clock may differ.
 */

import { tryDecode } from '../bytes/byte-fields.js';
import { decode, encode } from '../bytes/codecs.js';
import { copyOf } from '../bytes/short-bytes.js';
import { WORK_MS_MAX } from '../collections/limits.js';
import { RETRY_MS } from '../executor/limits.js';
import { wallSpanMs } from '../ports/clock.js';
import { sleep } from '../ports/timers.js';
import { queryOrRelay } from '../quorum/eligibility/relay.js';
import { placementOf } from '../quorum/key-placement.js';
import { isLinearizable } from '../quorum/linearizable.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { lastDeadlineMs, strippedDeadlineMs } from '../versioning/deadlines.js';
import { objectLength, versionFingerprint } from '../versioning/encoded.js';
import type { Peer } from '../wire/peer.js';
import { QUERY_KIND } from '../wire/queries.js';
import type { RoutingDependencies } from './dependencies.js';
import { EXPIRY_RESPONSE, type ExpiryRequest, type ExpiryResponse, expiryRequests } from './expiry-message.js';
import { DECIDED_KEYS_MAX, DECIDED_NAME_BYTES_MAX, LEADER_WAIT_MS_MAX, RESEND_MS, RESEND_MS_MAX } from './limits.js';
import { decideExpiry, peekIfFree } from './serve-expiry.js';

/** An object, and the time at which to evaluate it. */
export interface TimedObject {
  readonly object: ObjectBytes | undefined;
  readonly nowMs: number;
}

/** The leader has found this version current at this time, so its earlier deadlines are final. */
interface Decision {
  readonly fingerprint: number;
  readonly nowMs: number;
}

export class ExpiryReads {
  /** Receives each key that is read with a deadline, and the earliest time that a node's clock may show. */
  onRead: ((address: Address, object: ObjectBytes, slowestMs: number) => void) | undefined;
  /** Keyed by address name. When the first is full, it replaces the second. */
  #decided = new Map<string, Decision>();
  #decidedBefore = new Map<string, Decision>();

  /** `skewMs` bounds how far the clock of another node is from this node's. */
  constructor(
    private readonly routing: RoutingDependencies,
    private readonly skewMs: () => number,
  ) {}

  noteRead(address: Address, object: ObjectBytes, nowMs: number): void {
    this.onRead?.(address, object, nowMs - this.skewMs());
  }

  /** Whether a read that has found `object` must not evaluate it at `nowMs` without asking the leader. */
  needsLeader(address: Address, object: ObjectBytes, nowMs: number): boolean {
    const deadlineMs = lastDeadlineMs(object, nowMs + this.skewMs());
    if (deadlineMs === 0) return false;
    const { features, quorum } = this.routing;
    if (deadlineMs < nowMs - wallSpanMs(quorum.world.clock, WORK_MS_MAX)) return false;
    if (!features.has('leaderExpiry') || !isLinearizable(quorum.keyspaces.ofRow(address), placementOf(quorum, address)))
      return false;
    const fingerprint = versionFingerprint(object);
    const known = this.#decided.get(address.name) ?? this.#decidedBefore.get(address.name);
    if (known?.fingerprint === fingerprint && deadlineMs <= Math.min(known.nowMs, nowMs)) return false;
    if (strippedDeadlineMs(object) > nowMs) return true;
    const held = peekIfFree(this.routing, address);
    return held === undefined || versionFingerprint(held) !== fingerprint;
  }

  /** Returns the key as its leader sees it. If no leader can tell, returns a copy of `found` with `foundMs`. */
  async ask(address: Address, found: ObjectBytes, foundMs: number): Promise<TimedObject> {
    const { quorum } = this.routing;
    const { clock, timers } = quorum.world;
    const object = copyOf(found, 0, objectLength(found));
    const request = { address, fingerprint: versionFingerprint(object), strippedMs: strippedDeadlineMs(object) };
    const startedUs = clock.monotonicUs();
    let respondedUs = startedUs;
    for (;;) {
      const leader = quorum.leaders.leaderOf(placementOf(quorum, address), address);
      if (leader === undefined) break;
      const response = await this.#send(leader.peer, request);
      if (response.kind === 'read') return response;
      if (response.kind === 'current') {
        this.#remember(address, { fingerprint: request.fingerprint, nowMs: response.nowMs });
        return { object, nowMs: response.nowMs };
      }
      const nowUs = clock.monotonicUs();
      if (response.kind === 'busy') respondedUs = nowUs;
      const isLate = nowUs - respondedUs > LEADER_WAIT_MS_MAX * 1000 || nowUs - startedUs > RESEND_MS_MAX * 1000;
      if (response.kind === 'failed' || isLate || quorum.leaders.isStopped) break;
      await sleep(timers, response.kind === 'busy' ? RESEND_MS : RETRY_MS);
    }
    return { object, nowMs: foundMs };
  }

  async #send(peer: Peer | undefined, request: ExpiryRequest): Promise<ExpiryResponse> {
    if (peer === undefined) return new Promise((resolve) => decideExpiry(this.routing, request, resolve));
    const { leaders, paths, routes } = this.routing.quorum;
    paths['read near a deadline, sent to the leader']++;
    const body = encode(expiryRequests(routes.partitionCount), request);
    const response = await queryOrRelay(leaders, peer, QUERY_KIND.expiryRead, body);
    if (typeof response !== 'string') return tryDecode(() => decode(EXPIRY_RESPONSE, response)) ?? { kind: 'failed' };
    // A leader that has only stalled may still commit a renewal.
    return { kind: response === 'timeout' && peer.reachable() ? 'notLeader' : 'failed' };
  }

  #remember({ name }: Address, decision: Decision): void {
    if (name.length > DECIDED_NAME_BYTES_MAX) return;
    if (this.#decided.size >= DECIDED_KEYS_MAX) [this.#decidedBefore, this.#decided] = [this.#decided, new Map()];
    this.#decided.set(name, decision);
  }
}
