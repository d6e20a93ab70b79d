/** HOT PATH. Which commands count as writes, and whether any of them is in flight. */

import type { ClientConnection } from '../../net/connection/connection.js';
import type { Command } from '../../protocol/catalog/command-table.js';

export const WRITING_SCRIPTS = ['eval', 'evalsha', 'fcall'];

export function isWrite({ row }: Command): boolean {
  return row.flags.includes('write');
}

/**
 * Whether a request that arrived by `untilUs` may still write, even while writes are paused. A request without a
 * command has yet to be admitted.
 */
export function hasWriteInFlight({ block, replies }: ClientConnection, untilUs: number): boolean {
  const blocked = block === undefined || block.isTrying?.() === true ? undefined : replies.last;
  return replies.unfinished().some((slot) => {
    const { command, startedUs } = slot;
    if (slot === blocked || startedUs > untilUs) return false;
    return command === undefined || isWrite(command) || ['exec', ...WRITING_SCRIPTS].includes(command.fullName);
  });
}
