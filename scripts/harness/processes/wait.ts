/** A condition was not met in time. The message names the condition and why its last check failed. */
export class DeadlineError extends Error {}

const PAUSE_MS_MIN = 20;
const PAUSE_MS_MAX = 400;
/**
 * A poll takes CPU from the processes that it waits for, so the pause after it is this many times as long as the poll.
 */
const PAUSE_FACTOR = 20;

/**
 * Polls `condition` until it returns true, every `pollMs` if given. The condition explains a failed check by returning
 * a string or throwing. After `deadlineMs`, throws a `DeadlineError` that includes the last explanation.
 */
export async function waitUntil(
  what: string,
  deadlineMs: number,
  condition: () => Promise<true | string> | true | string,
  pollMs?: number,
): Promise<void> {
  const endMs = performance.now() + deadlineMs;
  for (;;) {
    const startMs = performance.now();
    const missing = await unmetReason(condition);
    if (missing === undefined) return;
    if (performance.now() >= endMs) throw new DeadlineError(`${what}: not within ${deadlineMs} ms; ${missing}`);
    const slowedMs = PAUSE_FACTOR * (performance.now() - startMs);
    await pause(pollMs ?? Math.max(PAUSE_MS_MIN, Math.min(slowedMs, PAUSE_MS_MAX)));
  }
}

async function unmetReason(condition: () => Promise<true | string> | true | string): Promise<string | undefined> {
  try {
    const met = await condition();
    return met === true ? undefined : met;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

/** Resolves with the result of `promise`, or with undefined after `deadlineMs`. */
export async function within<T>(promise: Promise<T>, deadlineMs: number): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), deadlineMs);
  });
  try {
    return await Promise.race([promise, timeout]);
  } finally {
    clearTimeout(timer);
  }
}

/** Resolves after `ms`. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, ms);
  });
}
