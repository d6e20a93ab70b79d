import type { ClusterNode } from '../../../cluster/node.js';
import type { Timer, Timers } from '../../../cluster/ports/timers.js';
import type { NodeId } from '../../../cluster/ring/ring.js';
import type { ScatterGather } from '../../monitoring/cluster/scatter-gather.js';

const QUERY = 'write-totals';
const POLL_MS = 1000;

/** A node's running totals, from which its changes between two moments follow. */
interface Totals {
  /** The process that has counted them. */
  readonly runId: string;
  /** Write commands of the node's clients, including those that changed nothing. */
  readonly commands: number;
  /** Changed rows on the node, from any source. Writes that were combined into one count once. */
  readonly rows: number;
}

interface Mark {
  readonly totals: ReadonlyMap<NodeId, Totals>;
  readonly tombstones: number;
  /** Differs after any flush or swap of databases. */
  readonly stamps: string;
  /** Replaced by any change of the function libraries. */
  readonly libraries: object;
  /** The same for the definitions of search indexes. */
  readonly indexes: object;
}

interface UnsavedDependencies {
  readonly node: ClusterNode;
  readonly allNodes: ScatterGather;
  readonly timers: Timers;
  readonly runId: string;
  readonly databaseCount: number;
  writeCommands(): number;
}

/**
 * Counts the writes since this node's last successful save began, or since its start. Backup jobs skip a save if there
 * are none, so it errs on the high side. `INFO` must not wait for other nodes: once a node has saved, it polls them.
 */
export class UnsavedChanges {
  saved: Mark;
  readonly #peers = new Map<NodeId, Totals>();
  #polling: Timer | undefined;

  constructor(private readonly deps: UnsavedDependencies) {
    deps.allNodes.handle(QUERY, () => this.#ownTotals());
    const mark = this.#localMark();
    // An earlier process may have had unsaved writes.
    this.saved = deps.node.replica.hasRunBefore ? { ...mark, stamps: 'unknown' } : mark;
  }

  count(): number {
    const [then, now] = [this.saved, this.#localMark()];
    let commands = 0;
    let changes = Number(
      now.stamps !== then.stamps || now.libraries !== then.libraries || now.indexes !== then.indexes,
    );
    for (const [id, totals] of [...now.totals, ...this.#peers]) {
      const since = difference(totals, then.totals.get(id));
      commands += since.commands;
      changes = Math.max(changes, since.rows);
    }
    // Only a single node can tell at once that its commands have changed nothing.
    const isAlone = this.deps.node.membership.nodes().length === 1;
    return isAlone && changes === 0 && now.tombstones === then.tombstones ? 0 : Math.max(commands, changes);
  }

  /** The value for `saved`, if a save that starts afterwards succeeds. */
  async mark(): Promise<Mark> {
    const own = this.#localMark();
    this.#polling ??= this.deps.timers.every(POLL_MS, () => void this.#poll());
    await this.#poll();
    return { ...own, totals: new Map([...own.totals, ...this.#peers]) };
  }

  close(): void {
    this.#polling?.stop();
  }

  async #poll(): Promise<void> {
    const { allNodes, node } = this.deps;
    for (const [id, totals] of (await allNodes.query<Totals>(QUERY)).responses) {
      const known = this.#peers.get(id);
      // Polls can overlap, and end in another order.
      const isStale = known?.runId === totals.runId && (known.commands > totals.commands || known.rows > totals.rows);
      if (id !== node.membership.self.id && !isStale) this.#peers.set(id, totals);
    }
  }

  #ownTotals(): Totals {
    const { node, runId, writeCommands } = this.deps;
    return { runId, commands: writeCommands(), rows: node.replica.written.changes };
  }

  #localMark(): Mark {
    const { databases, indexDefinitions, libraries, membership, replica } = this.deps.node;
    const flushes = Array.from({ length: this.deps.databaseCount }, (_, db) =>
      databases.flushedUpTo(databases.stored(db)),
    );
    return {
      totals: new Map([[membership.self.id, this.#ownTotals()]]),
      tombstones: replica.written.tombstones,
      stamps: `${databases.swapStamp} ${flushes}`,
      libraries: libraries.state,
      indexes: indexDefinitions.config.state,
    };
  }
}

function difference(now: Totals, then: Totals | undefined): Omit<Totals, 'runId'> {
  if (then === undefined) return now;
  // The last writes before a restart may not have been reported.
  if (then.runId !== now.runId) return { commands: now.commands, rows: Math.max(1, now.rows) };
  return { commands: now.commands - then.commands, rows: now.rows - then.rows };
}
