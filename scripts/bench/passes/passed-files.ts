/** Which source files a request passes, by V8's counts of calls. */

/** What `Profiler.takePreciseCoverage` gives. The first range of a function is the function itself. */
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
 * The source files in which a function runs for at least every second of `requests` requests, each with the number of such functions.
 * `busy` has the calls of each node during the requests. `idle` has those of an equally long time without any: they are taken off.
 */
export function passedFiles(
  busy: readonly Coverage[],
  idle: readonly Coverage[],
  requests: number,
): ReadonlyMap<string, number> {
  const idleCalls = callsOf(idle);
  const files = new Map<string, number>();
  for (const [place, calls] of callsOf(busy)) {
    if (calls - (idleCalls.get(place) ?? 0) < requests / 2) continue;
    const file = place.slice(0, place.lastIndexOf(':'));
    files.set(file, (files.get(file) ?? 0) + 1);
  }
  return files;
}

/** What all rounds have in common. That leaves out what a node does for a while after its start. */
export function inAllRounds(rounds: readonly ReadonlyMap<string, number>[]): ReadonlyMap<string, number> {
  const least = (file: string): number => Math.min(...rounds.map((round) => round.get(file) ?? 0));
  return new Map([...rounds[0].keys()].filter((file) => least(file) > 0).map((file) => [file, least(file)]));
}

/** The calls in all nodes together, by `FILE:OFFSET` of the function. */
function callsOf(nodes: readonly Coverage[]): Map<string, number> {
  const calls = new Map<string, number>();
  for (const { url, functions } of nodes.flatMap(({ result }) => result)) {
    const module = OWN_MODULE.exec(url)?.[1];
    if (module === undefined) continue;
    for (const { ranges } of functions) {
      const place = `${module}.ts:${ranges[0].startOffset}`;
      calls.set(place, (calls.get(place) ?? 0) + ranges[0].count);
    }
  }
  return calls;
}
