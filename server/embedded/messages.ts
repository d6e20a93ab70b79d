/** The messages between `start()` and a node, on the IPC channel of the node's process. */
import type { NodeId } from '../../cluster/ring/ring.js';
import type { AdvancePhase } from '../../cluster/services/time-advance.js';

/** The process's only argument. Options arrive as messages, to keep passwords out of process listings. */
export const EMBEDDED = '--embedded';

export interface NodeAddress {
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The node's entry in `peers`. */
  readonly peer: string;
}

export interface NodeControl {
  /** Validates the options. */
  check(argv: readonly string[]): Promise<NodeAddress>;
  /** Resolves once the node accepts clients. See `cutOff` for `separated`. */
  serve(argv: readonly string[], separated: readonly NodeId[], advancedMs: number): Promise<NodeId>;
  /** Writes the data of an RDB file into the cluster. */
  load(path: string): Promise<void>;
  /** Throws if the node shares its data with a linked site, or with a node that is not in `own`. */
  checkOwned(own: readonly NodeId[]): Promise<void>;
  /** See `TimeAdvance.prepare`. The advance is due once no file is at `pendingPath`. */
  prepareAdvance(totalMs: number, pendingPath: string): Promise<void>;
  advance(phase: AdvancePhase): Promise<void>;
  /** Drops the traffic with exactly these nodes. */
  cutOff(separated: readonly NodeId[]): Promise<void>;
  /** Resolves once the node has links to `present` and none to `absent`. If none is absent, it must be healthy too. */
  settle(present: readonly NodeId[], absent: readonly NodeId[]): Promise<void>;
}

export interface Request {
  readonly id: number;
  readonly method: keyof NodeControl;
  readonly args: readonly unknown[];
}

export interface Response {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

/** Requests a clean shutdown. */
export const STOP = 'stop';
