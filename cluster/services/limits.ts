/** How often `WAIT` polls the replicas. */
export const WAIT_POLL_MS = 20;
