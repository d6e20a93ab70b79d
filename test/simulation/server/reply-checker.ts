/** Decides which errors `guarantees.md` allows: "Reads and writes go on" and "A command takes effect once". */
import { FEATURE_VERSIONS } from '../../../cluster/wire/versions.js';
import type { Machine } from '../world/machine.js';
import type { Reply } from './client.js';
import { type Configuration, recoversReplies, writesWithoutDomain } from './configuration.js';

/** Errors that the workloads provoke, and check themselves. */
const PROVOKED =
  /^(?:NOPERM |NOSCRIPT |ERR no such key|ERR ACL failure|ERR The client ID |EXECABORT .* previous errors)/;
/** Errors that depend on the value of a key. */
const TYPE_ERROR = /^(?:WRONGTYPE |ERR value is not an integer)/;
const CLUSTER_ERROR = /^(?:NOREPLICAS|CLUSTERDOWN|TRYAGAIN|INDOUBT) /;
const UNREACHABLE_IN_COMMIT = /^INDOUBT the replicas became unreachable during the commit/;
const NO_SPACE = /^(?:IOERR|OOM) /;
/** After this time, a node with a full disk has passed on its keys. */
const YIELD_US = 200_000;
/** Clients of other nodes may be refused for this long after a fault begins or ends: twice `peer-timeout-ms`. */
const FAILOVER_US = 2_000_000;
/** Even then, their node must have kept trying for this long. */
const RETRY_US_MIN = 100_000;
/** This long after a fault has ended, every node serves its clients again. */
const RETURN_US = 5_000_000;

export type NodeFaultKind = 'crash' | 'restart' | 'pause' | 'link loss' | 'full disk';
/** The loss of a zone or a machine is one fault for each of its nodes. */
export type FaultKind = NodeFaultKind | 'zone loss' | 'machine loss';

export interface Fault<Kind = FaultKind> {
  readonly kind: Kind;
  readonly victim: Machine;
  beganUs: number;
  /** Infinite until the victim is back. */
  endedUs: number;
  /** Infinite until the cluster has recovered. */
  recoveredUs: number;
}

/** Whether the reply is an error that failed nodes, links or disks can cause. */
export function isCausedByFault({ error = '' }: Reply): boolean {
  return CLUSTER_ERROR.test(error) || NO_SPACE.test(error);
}

/** Returns the kind of violation, if any. `faults` are those that overlapped the request. */
export function replyViolation(
  { command, error, isLost, machine, sentUs, endedUs, mixesTypes, racesUnorderedWrite }: Reply,
  faults: readonly Fault[],
  configuration: Configuration,
): string | undefined {
  if (error === undefined || PROVOKED.test(error)) return undefined;
  if (mixesTypes && TYPE_ERROR.test(error)) return undefined;
  // A client may send on a connection long after its node has ended.
  if (isLost) return undefined;
  const full = faults.find(({ kind }) => kind === 'full disk');
  const { n, w } = configuration.keyspace;
  // No fallback replaces a primary that is up.
  const lacksWriters = full !== undefined && w === n;
  if (full !== undefined && NO_SPACE.test(error)) {
    const isUnaffected = full.victim !== machine && sentUs > full.beganUs + YIELD_US;
    return isUnaffected && !lacksWriters ? 'refused for one full disk' : undefined;
  }
  if (!CLUSTER_ERROR.test(error)) return 'unexpected error';
  if (faults.length === 0) return 'error without a fault';
  if (faults.some(({ kind }) => kind === 'zone loss' || kind === 'machine loss')) {
    const excuses = ({ kind, victim, beganUs, endedUs: backUs }: Fault): boolean => {
      const isDown = kind === 'restart' || victim === machine || !writesWithoutDomain(configuration);
      if (isDown || endedUs >= backUs) return sentUs < backUs + (kind === 'restart' ? FAILOVER_US : RETURN_US);
      return sentUs < beganUs + FAILOVER_US;
    };
    return faults.some(excuses) ? undefined : 'refused for too long';
  }
  // The promise covers the failure of a node other than the client's, and says nothing about links.
  const isExcused = lacksWriters || faults.some(({ kind, victim }) => victim === machine || kind === 'link loss');
  if (!recoversReplies(configuration)) return undefined;
  if (isExcused) return faults.some((fault) => sentUs < fault.endedUs + RETURN_US) ? undefined : 'refused for too long';
  if (error.startsWith('INDOUBT')) {
    // One witness has rejected the record for that write, and the failed one may have accepted it.
    const isUndecidable = racesUnorderedWrite && UNREACHABLE_IN_COMMIT.test(error);
    // Until an upgrade is finalized, a plain write has no receipt.
    const lacksReceipt = command[0] === 'SET' && configuration.protocolVersionMax < FEATURE_VERSIONS.putReceipts;
    return isUndecidable || lacksReceipt ? undefined : 'needless INDOUBT';
  }
  if (endedUs - sentUs < RETRY_US_MIN) return 'refused without a retry';
  const changes = faults.flatMap((fault) => [fault.beganUs, fault.endedUs]);
  return changes.some((atUs) => endedUs >= atUs && sentUs < atUs + FAILOVER_US) ? undefined : 'refused for too long';
}
