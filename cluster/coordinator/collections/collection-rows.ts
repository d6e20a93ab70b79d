/** Where the rows of a large collection are read and written: at the own replica, or for a node that is none, at the lead (`lead-rows.ts`). */
import type { Extent } from '../../census/collections.js';
import type { Failure } from '../../failure.js';
import { replicate } from '../../quorum/replicate.js';
import type { Policy, RowPut, RowsToWrite } from '../../quorum/row-put.js';
import type { Element, ElementRange } from '../../replica/elements.js';
import { whenKnown } from '../../replica/when-known.js';
import type { Address } from '../../ring/address.js';
import type { ObjectBytes } from '../../version/codec.js';
import type { VersionVector } from '../../version/object.js';
import type { Coordination } from '../coordination.js';
import { storeFailure } from './agreed.js';
import { END_SHARE, MANY_TIMES_SMALL } from './limits.js';

/** Nothing rejects. */
export interface RowsToRead {
  /** Whether they are those of this node. Only then can what was read stay open. */
  readonly areOwn: boolean;
  /** A collection with fewer elements is read whole. Of a longer list or stream, so many are read at each end first. */
  readonly wholeBelow: number;
  readonly atEachEnd: number;
  /** As `Elements.read`. */
  read(range: ElementRange): Promise<readonly Element[] | Failure>;
  /** As `Replica.peek`. */
  peek(row: Address): ObjectBytes | null | undefined;
  /** When it resolves, `peek` knows these rows. */
  load(rows: readonly Address[]): Promise<Failure | undefined>;
  /** As in `Elements`. */
  extent(flushedUpTo: number): Extent | undefined;
  clock(): VersionVector;
}

export class OwnRows implements RowsToRead, RowsToWrite {
  readonly areOwn = true;
  readonly wholeBelow: number;
  readonly atEachEnd: number;

  constructor(
    private readonly node: Coordination,
    private readonly owner: Address,
  ) {
    this.wholeBelow = node.smallElementsMax * MANY_TIMES_SMALL;
    this.atEachEnd = node.smallElementsMax * END_SHARE;
  }

  read(range: ElementRange): Promise<readonly Element[] | Failure> {
    return this.node.replica.elements.read(this.owner, range).catch(storeFailure);
  }

  peek(row: Address): ObjectBytes | null | undefined {
    return this.node.replica.peek(row);
  }

  load(rows: readonly Address[]): Promise<Failure | undefined> {
    return new Promise((resolve) => whenKnown(this.node.replica, rows, resolve));
  }

  extent(flushedUpTo: number): Extent | undefined {
    return this.node.replica.elements.extent(this.owner, flushedUpTo);
  }

  clock(): VersionVector {
    return this.node.replica.elements.clock(this.owner);
  }

  seen(): Promise<VersionVector | Failure> {
    return this.node.replica.elements.summary(this.owner).then(() => this.clock(), storeFailure);
  }

  put(rows: readonly RowPut[], loose: Policy['loose']): Promise<Failure | undefined> {
    return new Promise((resolve) =>
      replicate(this.node, rows, loose === undefined ? {} : { loose, merges: true }, resolve),
    );
  }
}
