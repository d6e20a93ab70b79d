import type { Environment } from '../../client/connection-options.js';
import { sendDynamo } from './local-node.js';

/** A node is unreachable while it starts, and refuses to leave until it has joined. */
const START_MS = 600_000;

/** Makes the node of a pod that is scaled away leave its cluster. */
export class Leave {
  hasBegun = false;
  #beginByMs: number | undefined;

  constructor(private readonly environment: Environment) {}

  /** Repeats the request, and returns whether there is nothing more to wait for. Rejects if the node cannot leave. */
  async isOver(): Promise<boolean> {
    this.#beginByMs ??= Date.now() + START_MS;
    const outcome = await sendDynamo(this.environment, 'LEAVE');
    if (outcome === 'denied') throw new Error('the node stays a member: no login of the Secret may run DYNAMO LEAVE');
    if (this.hasBegun) return outcome === 'unreachable';
    this.hasBegun = outcome === 'accepted';
    if (!this.hasBegun && Date.now() > this.#beginByMs) throw new Error('the node has not begun to leave its cluster');
    return typeof outcome !== 'string' && outcome.reason.includes('no longer a member');
  }
}
