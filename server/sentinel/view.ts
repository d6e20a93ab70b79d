/** The cluster in Sentinel's terms. Every node is both an instance, which stores data, and a Sentinel. */
import type { NodeId } from '../../cluster/ring/ring.js';

export interface Instance {
  readonly id: NodeId;
  readonly host: string;
  /** The client port, for plaintext or TLS as the asking client needs it. */
  readonly port: number;
  readonly sentinelPort: number;
  readonly isReachable: boolean;
  readonly isReady: boolean;
}

export interface View {
  readonly name: string;
  readonly self: NodeId;
  readonly master: Instance;
  /** All nodes, including the master. */
  readonly instances: readonly Instance[];
}

export function replicasOf({ instances, master }: View): Instance[] {
  return instances.filter(({ id }) => id !== master.id);
}

export function otherSentinelsOf({ instances, self }: View): Instance[] {
  return instances.filter(({ id }) => id !== self);
}
