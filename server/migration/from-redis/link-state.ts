/** What `INFO replication` and `ROLE` say of the links to what the cluster follows. */
import type { FollowedSource, FollowNote, LinkNote } from './following.js';
import { refusalText } from './refused-keys.js';

/** The copying process reports every two seconds. */
const SILENT_MS = 10_000;
const MS_A_SECOND = 1000;

/** That of the link that is least far. */
export function linkState(note: FollowNote | undefined, nowMs: number): LinkNote['state'] {
  if (note === undefined || note.links.length === 0 || nowMs - note.atMs > SILENT_MS) return 'connecting';
  const states = note.links.map(({ state }) => state);
  return (['connecting', 'copying'] as const).find((state) => states.includes(state)) ?? 'following';
}

/** Up to where all is written here, over all links. Undefined: there is no whole copy. */
export function offsetOf(note: FollowNote | undefined): number | undefined {
  if (note === undefined || note.links.length === 0) return undefined;
  const offsets = note.links.map(({ at }) => at?.offset);
  return offsets.reduce((sum, offset) => (sum === undefined || offset === undefined ? undefined : sum + offset), 0);
}

/** The fields of a Redis replica, followed by the reason for a link that is down and the refused keys. */
export function replicaFields(
  source: FollowedSource,
  note: FollowNote | undefined,
  nowMs: number,
): readonly (readonly [string, string | number])[] {
  const state = linkState(note, nowMs);
  const offset = offsetOf(note) ?? 0;
  const silentS = note === undefined ? -1 : Math.max(0, Math.floor((nowMs - note.atMs) / MS_A_SECOND));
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
