/** Compares time-dependent replies with a tolerance, because the two servers receive a request at different times. */

/** Maximum delay between the two servers running a command on a busy test machine. */
const TOLERANCE_MS = 5000;

const TIME_LEFT = /^(TTL|PTTL) /i;
const IDLE_TIME = /^OBJECT IDLETIME /i;
const EXPIRY_TIME = /^(EXPIRETIME|PEXPIRETIME) /i;
const RELATIVE_EXPIRY = /^(?:P?EXPIRE |P?SETEX |RESTORE |(?:SET|GETEX) .* (?:EX|PX) )/i;
const CLOCK_REPLY = /^\*2\r\n\$10\r\n(\d{10})\r\n\$[1-6]\r\n(\d{1,6})\r\n$/;
/** Matches a `LASTSAVE` timestamp. Each server has its own, so only the format is compared. */
const INSTANT_REPLY = /^:\d{10}\r\n$/;
const INTEGER_REPLY = /^:(\d+)\r\n$/;

/**
 * Whether both replies are times within the tolerance. An expiry set as an absolute time gets no tolerance. `done`
 * holds the commands sent so far. `elapsedMs` is how much later our server ran the case than the reference.
 */
export function matchesWithinTolerance(
  line: string,
  done: readonly string[],
  redis: string,
  ours: string,
  elapsedMs = 0,
): boolean {
  if (/^TIME$/i.test(line)) return sameClock(redis, ours, elapsedMs);
  if (/^LASTSAVE$/i.test(line)) return INSTANT_REPLY.test(redis) && INSTANT_REPLY.test(ours);
  if (IDLE_TIME.test(line)) return isNear(redis, ours, 1000);
  const command = (TIME_LEFT.exec(line) ?? EXPIRY_TIME.exec(line))?.[1]?.toUpperCase();
  if (command === undefined) return false;
  if (EXPIRY_TIME.test(line) && !done.some((earlier) => RELATIVE_EXPIRY.test(earlier))) return false;
  // With time, the TTL of an absolute expiry shrinks, and the expiry time of a relative TTL grows.
  const shifts = [0, TIME_LEFT.test(line) ? -elapsedMs : elapsedMs];
  return (
    ![redis, ours].includes(':0\r\n') &&
    shifts.some((shiftMs) => isNear(redis, ours, command.startsWith('P') ? 1 : 1000, shiftMs))
  );
}

/** Whether two integer replies, in units of `unitMs`, are within the tolerance. */
function isNear(redis: string, ours: string, unitMs: number, shiftMs = 0): boolean {
  const [theirTime = Number.NaN, ourTime = Number.NaN] = [redis, ours].map((reply) =>
    Number(INTEGER_REPLY.exec(reply)?.[1]),
  );
  return Math.abs((theirTime - ourTime) * unitMs + shiftMs) <= TOLERANCE_MS;
}

/** Compares two `TIME` replies (seconds and microseconds, as strings). */
function sameClock(redis: string, ours: string, elapsedMs: number): boolean {
  const [theirTime = Number.NaN, ourTime = Number.NaN] = [redis, ours].map((reply) => {
    const [, seconds, microseconds] = CLOCK_REPLY.exec(reply) ?? [];
    return Number(seconds) * 1000 + Number(microseconds) / 1000;
  });
  return Math.abs(theirTime + elapsedMs - ourTime) <= TOLERANCE_MS;
}
