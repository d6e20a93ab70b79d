/** Derives the source files on a request's code path from V8's call counts. */

/** The result of `Profiler.takePreciseCoverage`. A function's first range covers the whole function. */
export interface Coverage {
  readonly result: readonly {
    readonly url: string;
    readonly functions: readonly {
      readonly ranges: readonly { readonly startOffset: number; readonly count: number }[];
    }[];
  }[];
}

const OWN_MODULE = /\/dist\/((?:cluster|server)\/.*)\.js$/;

/**
 * Counts, per source file, the functions called for at least half of the requests. `busy` holds each node's calls under
 * load. `idle` holds the calls in an equally long idle period, which are subtracted.
 */
export function passedFiles(
  busy: readonly Coverage[],
  idle: readonly Coverage[],
  requests: number,
): ReadonlyMap<string, number> {
  const idleCalls = callsOf(idle);
  const files = new Map<string, number>();
  for (const [location, calls] of callsOf(busy)) {
    if (calls - (idleCalls.get(location) ?? 0) < requests / 2) continue;
    const file = location.slice(0, location.lastIndexOf(':'));
    files.set(file, (files.get(file) ?? 0) + 1);
  }
  return files;
}

/** Intersects the rounds, which filters out work done only shortly after startup. */
export function inAllRounds(rounds: readonly ReadonlyMap<string, number>[]): ReadonlyMap<string, number> {
  const minCount = (file: string): number => Math.min(...rounds.map((round) => round.get(file) ?? 0));
  return new Map([...rounds[0].keys()].filter((file) => minCount(file) > 0).map((file) => [file, minCount(file)]));
}

/** Sums calls across nodes, keyed by the function's `FILE:OFFSET`. */
function callsOf(nodes: readonly Coverage[]): Map<string, number> {
  const calls = new Map<string, number>();
  for (const { url, functions } of nodes.flatMap(({ result }) => result)) {
    const module = OWN_MODULE.exec(url)?.[1];
    if (module === undefined) continue;
    for (const { ranges } of functions) {
      const location = `${module}.ts:${ranges[0].startOffset}`;
      calls.set(location, (calls.get(location) ?? 0) + ranges[0].count);
    }
  }
  return calls;
}
