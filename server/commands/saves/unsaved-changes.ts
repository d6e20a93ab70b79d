import type { ClusterNode } from '../../../cluster/node.js';

/** Running totals, from which the changes between two moments follow. */
interface Mark {
  /** Write commands of this node's clients. */
  readonly commands: number;
  /** Changed rows on this node, from clients of any node. */
  readonly rows: number;
  /** Differs after any flush or swap of databases. */
  readonly stamps: string;
}

/** Counts the writes since the last successful save began, or since the start. */
export class UnsavedChanges {
  saved: Mark;

  constructor(
    private readonly node: ClusterNode,
    private readonly databaseCount: number,
    private readonly writeCommands: () => number,
  ) {
    this.saved = this.mark();
  }

  /**
   * Each total is incomplete: commands lack the clients of other nodes, and rows lack the keys of other nodes and the
   * writes that were combined into one.
   */
  count(): number {
    const [then, now] = [this.saved, this.mark()];
    return Math.max(now.commands - then.commands, now.rows - then.rows, Number(now.stamps !== then.stamps));
  }

  mark(): Mark {
    const { databases, replica } = this.node;
    const flushes = Array.from({ length: this.databaseCount }, (_, db) => databases.flushedUpTo(databases.stored(db)));
    return {
      commands: this.writeCommands(),
      rows: replica.written.changes,
      stamps: `${databases.swapStamp} ${flushes}`,
    };
  }
}
