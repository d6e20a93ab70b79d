/** Work that runs in the background, from a node's start to its stop. */
export interface BackgroundTask {
  /** Called once, after the node has started listening for peers and dialing them. */
  start(): void;
  /**
   * Resolves when the task has fully stopped. During this call the replica is still open, but the peer links are
   * closed.
   */
  stop(): Promise<void>;
}
