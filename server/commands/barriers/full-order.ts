/** With `command-order full`, each command waits for all earlier ones of its connection, and reads take locks. */

import type { Command } from '../../protocol/catalog/command-table.js';
import type { Call } from '../command.js';

export function hasFullOrder({ server, connection }: Call): boolean {
  return (connection.requests.order.mode ?? server.config.commandOrder) === 'full';
}

/** `DUMP` reads one key, and can serialize a large collection only without a lock. */
export function locksInFullOrder({ fullName }: Command): boolean {
  return fullName !== 'dump';
}
