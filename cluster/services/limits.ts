/** How often `WAIT` polls the replicas. */
export const HELD_PAUSE_MS = 20;
