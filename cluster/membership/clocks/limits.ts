/**
 * The skew that measurement error and normal drift can explain. A wall clock further than this from the median is
 * distrusted until it is back within half this value.
 */
export const SKEW_US_MAX = 500_000;

/** How often a node checks whether its system clock was changed. */
export const CHECK_MS = 250;
/** How often a node polls peers' clocks, and how many peers per round (round-robin). */
export const ROUND_MS = 2_000;
export const PEERS_PER_ROUND = 3;
/** Clock samples kept per peer. The one with the shortest round trip is the most accurate. */
export const SAMPLES_KEPT = 4;
/** Older samples are ignored. In clusters of up to 200 nodes, every peer is polled within this time. */
export const SAMPLE_TTL_US = 150_000_000;

/** Beyond this many advances of time, the oldest two count as one, at the time of the later. */
export const ADVANCES_KEPT = 64;

/** At startup: the timeout for fetching the time from peers, and the maximum peers queried. */
export const STARTUP_TIMEOUT_MS = 500;
export const STARTUP_PEERS_MAX = 9;

/** Interval between repeated log lines about a wrong clock. */
export const LOG_PERIOD_US = 600_000_000;
