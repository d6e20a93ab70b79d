/** How often `WAIT` polls the replicas. */
export const WAIT_POLL_MS = 20;
/** How long after its first start a node stays unready because another one has not caught up. */
export const FOUNDING_MS_MAX = 10_000;
