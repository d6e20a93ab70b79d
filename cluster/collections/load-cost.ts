/** Estimates what it takes to load a large collection on a node other than its leader. Pure. */

import { decodeHeader } from '../versioning/large-collection.js';
import type { Need } from './key-command.js';
import type { LargeKey } from './large-key.js';
import { PARTIAL_LOAD_FACTOR } from './limits.js';

const BOUNDED: readonly Need['kind'][] = ['clock', 'removal', 'names', 'pages', 'sample', 'dump', 'entries'];

/** Whether the needs may take this node through much of a collection that its leader probably has in memory. */
export function isCostlyAwayFromLeader(key: LargeKey, needs: readonly Need[], oneRowElementsMax: number): boolean {
  const { held, leaderRows, remoteLeader, summary } = key;
  if (remoteLeader === undefined || summary === undefined || held.newest === undefined) return false;
  // A replica reads its own disk, and keeps what it has loaded.
  if (leaderRows === undefined && summary.count < oneRowElementsMax * PARTIAL_LOAD_FACTOR) return false;
  // Of a list, only the ends are loaded at first.
  const isList = decodeHeader(held.newest.value).type === 'list';
  return needs.some(({ kind }) => !BOUNDED.includes(kind) && !(kind === 'any' && isList));
}
