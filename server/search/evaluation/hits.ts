/** What the evaluation of a query returns. The results for disjoint sets of documents merge exactly. */

/** The inputs of BM25. They add up over disjoint sets of documents. */
export interface Statistics {
  readonly documents: number;
  /** The sum of the documents' lengths. An integer, so the order of additions does not matter. */
  readonly length: number;
  /** How many documents have each term that the query scores. The names are binary strings, and opaque to callers. */
  readonly frequencies: ReadonlyMap<string, number>;
}

export interface Hit {
  readonly key: string;
  readonly version: number;
  readonly writtenAt: number;
  /** 0 if the request neither reports the score nor sorts by it. */
  readonly score: number;
  /** The value of the `SORTBY` field. Strings are binary. */
  readonly sortValue: number | string | undefined;
  /** One for each of `SearchRequest.distanceNames`. NaN if the document has none. */
  readonly distances: readonly number[];
}

export interface Hits {
  /** All documents that match. For `KNN`, all candidates that have the vector. */
  readonly total: number;
  /** The best of them, in the request's order. For `KNN`, the nearest, by distance. */
  readonly best: readonly Hit[];
}
