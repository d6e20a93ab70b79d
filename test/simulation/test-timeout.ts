/**
 * How long a test may run without output. This only guards against hangs: a simulation can take many minutes on a busy
 * machine.
 */
export const TEST_TIMEOUT_MS = 1_800_000;
