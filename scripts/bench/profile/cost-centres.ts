/** Attributes profiled time and memory to cost centres (subsystems), based on each function's source path. */

/** Identifies a function in a V8 profile. */
export interface CallFrame {
  readonly functionName: string;
  /** The source URL: `file:///…`, `node:…`, or empty for V8 and native code. */
  readonly url: string;
  /** Zero-based. */
  readonly lineNumber: number;
}

/** Time in which the process had nothing to do. */
export const IDLE = 'idle';
/** The centre for functions that match no rule. */
export const OTHER = 'other';
const FILES = 'files';

interface Rule {
  readonly centre: string;
  /** Matches a project-relative path, a `node:` URL, or the empty string for V8 and native code. */
  readonly path: RegExp;
  /** Matches the function name. If omitted, any function matches. */
  readonly name?: RegExp;
  /** Only when called from this centre. */
  readonly caller?: string;
}

/** The first matching rule wins. */
const RULES: readonly Rule[] = [
  { centre: IDLE, path: /^$/, name: /^\(idle\)$/ },
  { centre: 'garbage collection', path: /^$/, name: /^\(garbage collector\)$/ },
  // Native code that no JavaScript has called.
  { centre: 'native: event loop, reads', path: /^$/, name: /^\(program\)$/ },
  { centre: OTHER, path: /^$/, name: /^\(root\)$/ },
  // Native file and socket functions share names, so distinguish them by caller.
  { centre: FILES, path: /^$/, caller: FILES },
  { centre: 'system calls: socket writes', path: /^$/, name: /^write(v|Buffer|(Utf8|Latin1|Ascii|Ucs2)String)$/ },
  { centre: 'parse requests', path: /^server\/protocol\/resp\/(request|inline)|^node_modules\/redis-parser\// },
  { centre: 'replies', path: /^server\/(protocol\/resp\/|net\/connection\/(reply|socket-writer))/ },
  { centre: 'client connections', path: /^server\/net\// },
  { centre: 'dispatch, commands', path: /^server\/(commands|protocol|acl|monitoring\/node)/ },
  {
    centre: 'coordinator, writes',
    path: /^cluster\/quorum\/(put|replicate|quorum|fallbacks|successor|durability|writ)/,
  },
  { centre: 'coordinator, reads', path: /^cluster\/quorum\// },
  { centre: 'coordinator, the rest', path: /^cluster\/(routing|executor|placement|replicated-config|counters)/ },
  { centre: 'version vectors', path: /^cluster\/versioning\// },
  { centre: 'replica, cache', path: /^cluster\/storage\/(replica|cache|journal|counts)\// },
  { centre: 'peer frames', path: /^cluster\/wire\// },
  { centre: 'RocksDB', path: /^cluster\/storage\/|^node_modules\/@harperfast\// },
  {
    centre: 'ring, membership',
    path: /^cluster\/(ring|membership|failure|node|ports)|^node_modules\/cluster-key-slot\//,
  },
  { centre: 'background work', path: /^cluster\/(background|repair|services\/scan)\// },
  { centre: 'server, the rest', path: /^server\// },
  { centre: 'sockets in Node', path: /^node:(net|internal\/(stream_base_commons|streams|net|dgram))/ },
  { centre: FILES, path: /^node:(fs|internal\/fs)/ },
  { centre: 'timers, queues of Node', path: /^node:internal\/(timers|process\/(task_queues|promises))/ },
];

/**
 * Returns a function's cost centre. Functions without a rule, such as native code and Node's buffers and events, are
 * charged to `caller`, their caller's centre.
 */
export function centreOf({ functionName, url }: CallFrame, caller: string): string {
  const path = pathOf(url);
  const matches = (rule: Rule): boolean =>
    rule.path.test(path) &&
    (rule.name === undefined || rule.name.test(functionName)) &&
    (rule.caller === undefined || rule.caller === caller);
  return RULES.find(matches)?.centre ?? caller;
}

/** Shortens `file:///…/dist/cluster/ring/ring.js` to `cluster/ring/ring.js`. Leaves `node:` URLs unchanged. */
export function pathOf(url: string): string {
  const packages = url.lastIndexOf('/node_modules/');
  if (packages !== -1) return url.slice(packages + 1);
  const compiled = url.lastIndexOf('/dist/');
  return compiled === -1 ? url : url.slice(compiled + '/dist/'.length);
}
