/**
 * Checks whether the failure of a request was justified. It is justified only if fewer than W nodes (R for reads) had
 * been up and mutually reachable for longer than failure detection takes. With a sloppy quorum all nodes count.
 * Otherwise only primaries that hold the key's partition count, so a node that lost its disk counts again only once it
 * is rebuilt (`cluster/placement/placement.ts`).
 */

import { type Failure, isTransient } from '../../../cluster/failure.js';
import type { KeyspaceRow } from '../../../cluster/placement/keyspaces/keyspaces.js';
import { idleCheckPeriodMs } from '../../../cluster/wire/limits.js';
import type { Cluster, ClusterOptions } from '../world/cluster.js';
import type { Machine } from '../world/machine.js';
import type { Connectivity } from './connectivity.js';
import type { Request } from './history.js';

/**
 * A lost link is detected within 1.6 s, or at its next periodic check if it is idle. A restored link is detected within
 * 2 s.
 */
const DETECTION_US = 3_000_000;
/** Grace period after a node joins, during which it is not expected to serve. */
const NEWCOMER_US = 20_000_000;
/**
 * Upper bounds on the one-way network delays and disk waits of one request, including those of requests queued ahead of
 * it.
 */
const DELAYS_MAX = 60;
const DISK_WAITS_MAX = 12;

export interface AvailabilityDeps {
  readonly cluster: Cluster;
  readonly connectivity: Pick<Connectivity, 'poll' | 'steadySince' | 'isSteady' | 'isUp'>;
  readonly options: Pick<ClusterOptions, 'networkProfile' | 'diskMsMax' | 'requestTimeoutMs'>;
  readonly rowOf: (key: string) => KeyspaceRow;
}

export class Availability {
  readonly #deps: AvailabilityDeps;
  readonly #hasAmpleTimeout: boolean;

  constructor(deps: AvailabilityDeps) {
    this.#deps = deps;
    this.#hasAmpleTimeout = hasAmpleTimeout(deps.options);
  }

  /** True if simulated network and disk latency alone cannot make a request time out. */
  get hasAmpleTimeout(): boolean {
    return this.#hasAmpleTimeout;
  }

  /** Returns a violation if the request should not have failed, otherwise undefined. */
  checkFailure(request: Request, failure: Failure): string | undefined {
    if (!this.#hasAmpleTimeout || failure.code === 'Refused' || isTransient(failure)) return undefined;
    this.#deps.connectivity.poll();
    const serving = this.#serving(request, failure.code === 'OutcomeUnknown');
    const needed = this.#needed(request);
    if (serving === undefined || serving.length < needed) return undefined;
    const hosts = serving.map(({ host }) => host).join(', ');
    return `unavailable: ${request.kind} ${request.id} of ${request.key} at ${request.host} needs ${needed}, was refused (${failure.code}) while ${hosts} were up together`;
  }

  /**
   * Returns the nodes that could have served the request throughout, or undefined if that cannot be determined.
   * `isUnknown` means that the outcome was in doubt, which any node can cause.
   */
  #serving({ host, key, startedUs }: Request, isUnknown: boolean): readonly Machine[] | undefined {
    const { cluster, connectivity, rowOf } = this.#deps;
    const { n, sloppy } = rowOf(key);
    const sinceUs = startedUs - DETECTION_US - idleCheckPeriodMs(cluster.machines.length) * 1000;
    if (cluster.lastExitUs >= sinceUs) return undefined;
    // Ignore nodes that are joining or leaving. A sloppy quorum does not depend on them.
    const machines = cluster.machines.filter(
      ({ status, statusSinceUs }) => status === 'in' && statusSinceUs < startedUs - NEWCOMER_US,
    );
    if ((!sloppy || isUnknown) && machines.length < cluster.machines.length) return undefined;
    const origin = machines.find((machine) => machine.host === host);
    const steady = connectivity.steadySince(sinceUs);
    if (origin === undefined || !machines.every((machine) => steady.includes(machine))) return undefined;
    for (const a of machines) {
      for (const b of machines) if (!connectivity.isSteady(a, b, sinceUs)) return undefined;
    }
    const known = new Set(
      cluster
        .membership(origin)
        .nodes()
        .map(({ id }) => id),
    );
    const up = machines.filter(
      (machine) => known.has(machine.id) && connectivity.isUp(machine, machine) && connectivity.isUp(origin, machine),
    );
    if (!up.includes(origin) || !up.every((a) => up.every((b) => connectivity.isUp(a, b)))) return undefined;
    if (sloppy) return up;
    const partition = cluster.partitionOf(key);
    // Any of these nodes may coordinate the request using its own membership view, so all views must agree.
    const isHolder = ({ id }: Machine): boolean =>
      up.every(({ node }) => node?.membership.holds(id, partition, n) === true);
    const primaries = cluster.primariesOf(key, n, origin);
    return up.filter((machine) => primaries.includes(machine) && isHolder(machine));
  }

  /** Returns the quorum that the request needs, capped at the cluster size. */
  #needed({ key, kind, host }: Request): number {
    const { cluster, rowOf } = this.#deps;
    const origin = cluster.machines.find((machine) => machine.host === host);
    const size = cluster.membership(origin).members().length;
    const row = rowOf(key);
    const [r, w] = [Math.min(row.r, size), Math.min(row.w, size)];
    // An increment needs no read quorum.
    if (kind === 'put' || kind === 'increment') return w;
    return kind === 'get' ? r : Math.max(r, w);
  }
}

/** True if simulated latency and refused connections cannot explain a failed request. */
function hasAmpleTimeout({ networkProfile, diskMsMax, requestTimeoutMs }: AvailabilityDeps['options']): boolean {
  const { delayUs, jitterUs, grainUs, slowChance, refuseChance } = networkProfile;
  const delayMs = ((delayUs + jitterUs + grainUs) * (slowChance > 0 ? 10 : 1)) / 1000;
  return refuseChance === 0 && delayMs * DELAYS_MAX + diskMsMax * DISK_WAITS_MAX < requestTimeoutMs;
}
