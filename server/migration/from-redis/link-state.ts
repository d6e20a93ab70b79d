/** Reports the state of replication from Redis for `INFO replication` and `ROLE`. */
import type { FollowedSource, FollowProgress, LinkProgress } from './following.js';
import { refusalText } from './refused-keys.js';

/** Links count as down after this long without a progress report. Reports normally arrive every two seconds. */
const REPORT_TIMEOUT_MS = 10_000;
const MS_PER_SECOND = 1000;

/** Returns the state of the least advanced link. */
export function linkState(note: FollowProgress | undefined, nowMs: number): LinkProgress['state'] {
  if (note === undefined || note.links.length === 0 || nowMs - note.atMs > REPORT_TIMEOUT_MS) return 'connecting';
  const states = note.links.map(({ state }) => state);
  return (['connecting', 'copying'] as const).find((state) => states.includes(state)) ?? 'following';
}

/** Returns the sum of all links' applied offsets, or undefined until the initial copy is complete. */
export function offsetOf(note: FollowProgress | undefined): number | undefined {
  if (note === undefined || note.links.length === 0) return undefined;
  const offsets = note.links.map(({ at }) => at?.offset);
  return offsets.reduce((sum, offset) => (sum === undefined || offset === undefined ? undefined : sum + offset), 0);
}

/** Returns a Redis replica's `INFO` fields, plus any link problem and the refused keys. */
export function replicaFields(
  source: FollowedSource,
  note: FollowProgress | undefined,
  nowMs: number,
): readonly (readonly [string, string | number])[] {
  const state = linkState(note, nowMs);
  const offset = offsetOf(note) ?? 0;
  const silentS = note === undefined ? -1 : Math.max(0, Math.floor((nowMs - note.atMs) / MS_PER_SECOND));
  return [
    ['role', 'slave'],
    ['master_host', source.host],
    ['master_port', source.port],
    ['master_link_status', state === 'following' ? 'up' : 'down'],
    ['master_last_io_seconds_ago', state === 'following' ? silentS : -1],
    ['master_sync_in_progress', state === 'copying' ? 1 : 0],
    ['slave_read_repl_offset', offset],
    ['slave_repl_offset', offset],
    ['slave_priority', 100],
    ['slave_read_only', 1],
    ['replica_announced', 1],
    ...(note?.problem === undefined ? [] : [['master_link_problem', oneLine(note.problem)] as const]),
    ['refused_keys', note?.refused?.count ?? 0],
    ...(note?.refused?.keys ?? []).map((key, at) => [`refused_key${at}`, oneLine(refusalText(...key))] as const),
  ];
}

function oneLine(text: string): string {
  return text.replaceAll(/[^\x20-\x7e]+/g, ' ');
}
