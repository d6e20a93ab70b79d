/**
 * The searches of one connection. Applications share a connection between their requests, so a search overlaps with the
 * ordinary commands that cannot change its result: reads, and writes outside the prefixes of its index.
 */

import { Semaphore } from '../../../cluster/background/semaphore.js';
import type { Call } from '../../commands/command.js';
import { isPortable } from '../../commands/forwarding/job-forwarding.js';
import { DELAYED_KEYS_MAX } from '../../net/connection/limits.js';
import type { Command } from '../../protocol/catalog/command-table.js';
import { keyPositions } from '../../protocol/catalog/described-command.js';
import { ORDINARY } from '../../protocol/catalog/order-class.js';
import { covers, type IndexDefinition } from '../definition/definition.js';
import { CONNECTION_SEARCHES_MAX, NAME_BYTES_MAX } from '../limits.js';
import { IndexChanged } from '../search-error.js';

type Connection = Call['connection'];

/** Decides which commands overlap with one search. */
export class Overlap {
  #hasWrites = false;

  constructor(private definition: IndexDefinition) {}

  allows(command: Command, args: readonly Buffer[]): boolean {
    const { row } = command;
    if (args.length > DELAYED_KEYS_MAX || command.orderClassFor(args) !== ORDINARY || !isPortable(command, args))
      return false;
    if (row.flags.includes('readonly')) return true;
    const isOutside = (at: number) => !covers(this.definition, args[at].toString('latin1', 0, NAME_BYTES_MAX));
    const isAllowed = keyPositions(row, args)?.every(isOutside) === true;
    this.#hasWrites ||= isAllowed;
    return isAllowed;
  }

  /** Takes the definition that the search is about to use. Throws if that may cover a write that was allowed. */
  follow(definition: IndexDefinition): void {
    if (this.#hasWrites && !definition.prefixes.every((prefix) => covers(this.definition, prefix)))
      throw new IndexChanged();
    this.definition = definition;
  }
}

class ConnectionSearches {
  readonly running = new Semaphore(CONNECTION_SEARCHES_MAX);
  /** Held while a large reply is written. */
  readonly writing = new Semaphore(1);
  readonly overlaps = new Set<Overlap>();
}

const SEARCHES = new WeakMap<Connection, ConnectionSearches>();

export function searchesOf(connection: Connection): ConnectionSearches {
  const searches = SEARCHES.get(connection) ?? new ConnectionSearches();
  SEARCHES.set(connection, searches);
  return searches;
}

/** Whether the connection's fences are searches, and the command need not wait for them. */
export function passesSearches({ connection, args }: Call, command: Command): boolean {
  if (connection.requests.order.fenceCount('search') === 0) return false;
  for (const overlap of searchesOf(connection).overlaps) if (!overlap.allows(command, args)) return false;
  return true;
}
