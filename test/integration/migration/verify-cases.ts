/** One case for each kind of difference. Each has its own key, written as `K` in its commands. */
import type { ExecutionContext } from 'ava';
import { runVerify, send } from './verify-run.js';

/** Commands for both sides, commands that then make the cluster differ, and the reason that `verify` must give. */
export type DifferenceCase = readonly [both: string, cluster: string, reason: RegExp];

/** In the year 2100. */
const LATER = 4_102_444_800_000;
const many = (text: (index: number) => string): string => Array.from({ length: 1500 }, (_, at) => text(at)).join(' ');
const entries = (count: number): string => Array.from({ length: count }, (_, at) => `XADD K ${at + 1}-1 f v`).join(';');
/** XCLAIM sets the delivery time, which each side would otherwise take from its own clock. */
const delivered = (count: number): string => {
  const ids = Array.from({ length: count }, (_, at) => `${at + 1}-1`).join(' ');
  return `XGROUP CREATE K g 0;XREADGROUP GROUP g ann COUNT ${count} STREAMS K >;XCLAIM K g ann 0 ${ids} TIME 1700000000000 JUSTID`;
};
const STREAM = `${entries(3)};${delivered(2)};XGROUP CREATECONSUMER K g bob`;
const LONG_STREAM = `${entries(40)};${delivered(40)}`;

// biome-ignore format: one row per case
export const REDIS_7_CASES: readonly DifferenceCase[] = [
  ['SET K v', 'DEL K', /^missing in the cluster$/],
  ['DEL K', 'SET K v', /^only in the cluster$/],
  ['SET K v', 'DEL K;SADD K v', /^type: string at the source, set in the cluster$/],
  ['SET K v', 'SET K w', /^value: "v" at the source, "w" in the cluster$/],
  ['SETBIT K 0 1', 'SETBIT K 7 1', /^value: "\\x80" at the source, "\\x81" in the cluster$/],
  ['SETRANGE K 600000 v', 'SETRANGE K 599999 w', /^value: 600,001 bytes \(SHA-256 /],
  ['SETRANGE K 600000 v', 'APPEND K w', /^length: 600001 at the source, 600002 in/],
  ['PFADD K a b', 'PFADD K c', /^value: HyperLogLog/],
  ['SET K v', `PEXPIREAT K ${LATER}`, /^expiry: never at the source, 2100-01-01T00:00:00.000Z in the cluster$/],
  [`SET K v PXAT ${LATER}`, 'PERSIST K', /^expiry: 2100.* never in the cluster$/],
  [`SADD K v;PEXPIREAT K ${LATER}`, `PEXPIREAT K ${LATER + 1}`, /^expiry: .*00.000Z .*00.001Z/],
  ['RPUSH K a b', 'RPUSH K c', /^number of elements: 2 at the source, 3 in the cluster$/],
  ['RPUSH K a b', 'LMOVE K K LEFT RIGHT', /^element 0: "a" at the source, "b" in/],
  [`RPUSH K ${many(String)}`, 'LSET K -1 x', /^element 1499: "1499" at the source, "x" in/],
  ['SADD K a', 'SADD K b', /^number of elements: 1 at the source, 2 in/],
  [`SADD K ${many((at) => `m${at}`)}`, 'SREM K m700;SADD K x', /^member "m700" is missing/],
  ['ZADD K 1 a', 'ZADD K 2 b', /^number of elements: 1 at the source, 2 in/],
  ['ZADD K 0.1 a inf b -inf c', 'ZADD K 0.10000000000000002 a', /^member at rank 1: "a" with score 0.1 at .* 0.10000000000000002 in/],
  [`ZADD K ${many((at) => `${at} m${at}`)}`, 'ZREM K m1499;ZADD K 1499 x', /^member at rank 1499: "m1499" .* "x"/],
  ['HSET K a 1', 'HSET K b 2', /^number of elements: 1 at the source, 2 in/],
  ['HSET K a 1 b 2', 'HDEL K b;HSET K c 2', /^field "b": "2" at the source, none in/],
  [`HSET K ${many((at) => `f${at} v`)}`, 'HSET K f700 w', /^field "f700": "v" at the source, "w" in/],
  ['HSET K a 1', `HPEXPIREAT K ${LATER} FIELDS 1 a`, /^expiry of field "a": never at the source, 2100/],
  [STREAM, 'XADD K 9-1 f v', /^length: 3 at the source, 4 in/],
  [STREAM, 'XSETID K 9-9', /^last-generated-id: 3-1 at the source, 9-9 in/],
  [STREAM, 'XSETID K 3-1 ENTRIESADDED 7', /^entries-added: 3 at the source, 7 in/],
  [STREAM, 'XSETID K 3-1 MAXDELETEDID 1-0', /^max-deleted-entry-id: 0-0 at the source, 1-0 in/],
  [entries(40), `DEL K;${entries(39)};XADD K 40-1 f w`, /^entry 40-1, field "f": "v" at the source, "w" in/],
  [entries(1), 'DEL K;XADD K 1-1 f v g w', /^entry 1-1, name of field 1: none at the source, "g" in/],
  [entries(2), 'DEL K;XADD K 1-2 f v;XADD K 2-1 f v', /^entry id: 1-1 at the source, 1-2 in/],
  [STREAM, 'XGROUP DESTROY K g', /^group "g" is missing in the cluster$/],
  [STREAM, 'XGROUP CREATE K h 0', /^group "h" is only in the cluster$/],
  [STREAM, 'XGROUP SETID K g 3-1', /^group "g", last-delivered-id: 2-1 at the source, 3-1 in/],
  [STREAM, 'XGROUP DELCONSUMER K g bob', /^group "g", consumer "bob" is missing/],
  [STREAM, 'XACK K g 1-1', /^group "g", pending: 2 at the source, 1 in/],
  [STREAM, 'XACK K g 2-1;XCLAIM K g ann 0 3-1 FORCE', /^group "g", pending entry id: 2-1 at the source, 3-1 in/],
  [STREAM, 'XCLAIM K g bob 0 1-1 JUSTID', /^group "g", pending entry 1-1, consumer: "ann" .* "bob"/],
  [LONG_STREAM, 'XCLAIM K g ann 0 40-1 RETRYCOUNT 5', /pending entry 40-1, .*deliveries: 1.*deliveries: 5/],
  [STREAM, 'XCLAIM K g ann 0 1-1 TIME 1000 JUSTID', /^group "g", pending entry 1-1, idle time/],
  [`XADD K ${LATER}-1 f v`, `XCFGSET K IDMP-DURATION 86400;XIDMPRECORD K producer one ${LATER}-1`, /^(?:pids-tracked: 0|idmp-duration: 100) at the source/],
];

/** Redis expires idempotency state by the time in the id of its entry. */
const IDEMPOTENT = `XADD K ${LATER}-1 f v;XADD K ${LATER}-2 f v;XCFGSET K IDMP-DURATION 86400;XIDMPRECORD K producer one ${LATER}-1`;

// biome-ignore format: one row per case
export const REDIS_8_CASES: readonly DifferenceCase[] = [
  [`HSET K a 1 b 2;HPEXPIREAT K ${LATER} FIELDS 1 b`, 'HPERSIST K FIELDS 1 b', /^expiry of field "b": 2100.* never in/],
  [`HSET K a 1;HPEXPIREAT K ${LATER} FIELDS 1 a`, `HPEXPIREAT K ${LATER + 1} FIELDS 1 a`, /^expiry of field "a": .*001Z/],
  [IDEMPOTENT, `XIDMPRECORD K producer two ${LATER}-2`, /^iids-tracked: 1 at the source, 2 in/],
  [IDEMPOTENT, 'XCFGSET K IDMP-MAXSIZE 7', /^idmp-maxsize: 100 at the source, 7 in/],
  [`${STREAM};XNACK K g FAIL IDS 1 1-1`, 'XNACK K g FAIL IDS 1 2-1', /^group "g", pending entry 2-1, consumer: "ann"/],
  [`ARSET K 5 ${many(String)}`, 'ARSET K 1504 x', /^element: "1499" at 1504 at the source, "x" at 1504 in/],
  ['ARSET K 1 a', 'ARSET K 7 b', /^element: none at the source, "b" at 7 in/],
  ['ARSET K 1 a;ARSET K 18446744073709551613 b', 'ARDEL K 18446744073709551613;ARSET K 18446744073709551614 b', /551613 at .*551614 in/],
  ['ARINSERT K a', 'ARSEEK K 9', /^next insert index: 1 at the source, 9 in/],
];

/**
 * Asserts that the cases are equal at first, and that each is listed once with its reason after the cluster has
 * changed.
 */
export async function assertFindsEach(
  t: ExecutionContext,
  source: number,
  cluster: number,
  cases: readonly DifferenceCase[],
): Promise<void> {
  const commands = (part: 0 | 1): string[] =>
    cases.flatMap((one, at) => one[part].replaceAll(/\bK\b/g, `case${at}`).split(';'));
  await Promise.all([send(source, ...commands(0)), send(cluster, ...commands(0))]);
  t.like(await runVerify(source, cluster), { isSame: true, findings: [] });

  await send(cluster, ...commands(1));
  const { isSame, findings } = await runVerify(source, cluster);
  t.false(isSame);
  for (const [at, [, change, reason]] of cases.entries()) {
    const prefix = `different: db 0 "case${at}": `;
    t.regex(findings.find((line) => line.startsWith(prefix))?.slice(prefix.length) ?? 'not listed', reason, change);
  }
  t.is(findings.length, cases.length);
}
