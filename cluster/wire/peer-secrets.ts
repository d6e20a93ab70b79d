import type { NodeId } from '../ring/ring.js';

/** Ids are recorded before they are authenticated, so their number needs a limit. */
const NODES_MAX = 4_096;

/**
 * Remembers which of this node's secrets each dialled node knows. A listener before release 1.1.0 accepts only one
 * proof per handshake, so successive dials try the secrets in turn.
 */
export class PeerSecrets {
  readonly #last = new Map<NodeId, { readonly secret: string; readonly isProved: boolean }>();

  /** Returns the secret that last worked with the node, or else the one after the last attempt. */
  attempt(id: NodeId, secrets: readonly string[]): string {
    const last = this.#last.get(id);
    const at = last === undefined ? 0 : secrets.indexOf(last.secret) + (last.isProved ? 0 : 1);
    const secret = secrets[at] ?? secrets[0];
    if (this.#last.size >= NODES_MAX) this.#last.clear();
    this.#last.set(id, { secret, isProved: false });
    return secret;
  }

  confirm(id: NodeId, secret: string): void {
    this.#last.set(id, { secret, isProved: true });
  }

  provedBy(id: NodeId): string | undefined {
    const last = this.#last.get(id);
    return last?.isProved ? last.secret : undefined;
  }
}
