/** Decides which errors `guarantees.md` allows: "Reads and writes go on" and "A command takes effect once". */
import type { Machine } from '../machine.js';
import type { Reply } from './client.js';
import { type Configuration, recoversReplies } from './configuration.js';

/** Errors that the workloads provoke, and check themselves. */
const PROVOKED = /^(?:NOPERM |NOSCRIPT |ERR no such key)/;
const CLUSTER_ERROR = /^(?:NOREPLICAS|CLUSTERDOWN|TRYAGAIN|INDOUBT) /;

export type FaultKind = 'crash' | 'restart' | 'pause' | 'link loss';

export interface Fault {
  readonly kind: FaultKind;
  readonly victim: Machine;
  /** Infinite until the cluster has recovered. */
  recoveredUs: number;
}

/** Returns the kind of violation, if any. `faults` are those that overlapped the request. */
export function replyViolation(
  { error, isLost, machine }: Reply,
  faults: readonly Fault[],
  configuration: Configuration,
): string | undefined {
  if (error === undefined || PROVOKED.test(error)) return undefined;
  // A client may send on a connection long after its node has ended.
  if (isLost) return undefined;
  if (!CLUSTER_ERROR.test(error)) return 'unexpected error';
  if (faults.length === 0) return 'error without a fault';
  // The promise covers the failure of a node other than the client's, and says nothing about links.
  const isExcused = faults.some(({ kind, victim }) => victim === machine || kind === 'link loss');
  return error.startsWith('INDOUBT') && !isExcused && recoversReplies(configuration) ? 'needless INDOUBT' : undefined;
}
