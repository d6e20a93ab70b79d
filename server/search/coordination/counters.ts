/** What a node's searches have done, as their coordinator. */
export function newSearchCounters() {
  return {
    searches: 0,
    /** Rounds of messages to the chosen replicas. A search without differences takes two. */
    rounds: 0,
    /** Keys on which the replicas disagreed, and which the coordinator has evaluated itself. */
    differingKeys: 0,
    /** Evaluations that were repeated, because too many hits had changed. */
    refills: 0,
    failures: 0,
  };
}

export type SearchCounters = ReturnType<typeof newSearchCounters>;

/** How often each rare path has run. The simulator fails if one of them never does. */
export function newSearchPaths() {
  return {
    'range split': 0,
    'range listed': 0,
    'key without a sure version': 0,
    'key arrived late': 0,
    'lagging replica avoided': 0,
    'differences repaired first': 0,
    'replica declined': 0,
    'replica failed': 0,
    'late replica replaced': 0,
    'fallback consulted': 0,
    'step relayed': 0,
    'step polled': 0,
    'result in pieces': 0,
    'evaluation spread': 0,
    'waited for replicas': 0,
    'hit changed before it was read': 0,
  };
}

export type SearchPaths = ReturnType<typeof newSearchPaths>;
