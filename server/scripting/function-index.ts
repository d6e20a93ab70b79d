/** Indexes the function libraries on this node and their functions. */
import type { ConfigState } from '../../cluster/replicated-config/config-state.js';
import { sha1 } from './host-functions.js';
import type { ScriptEngine } from './script-engine.js';
import type { LibraryFunction, Script, ScriptHost } from './script-host.js';
import { parseLibraryShebang } from './shebang.js';

export interface KnownLibrary {
  readonly name: string;
  readonly code: Buffer;
  readonly functions: readonly LibraryFunction[];
  /** The library's code as passed to the interpreter. */
  readonly script: Script;
}

export interface KnownFunction {
  readonly library: KnownLibrary;
  readonly script: Script;
  readonly flags: readonly string[];
}

export interface FunctionIndex {
  readonly libraries: ReadonlyMap<string, KnownLibrary>;
  /** Keyed by lowercase name. */
  readonly functions: ReadonlyMap<string, KnownFunction>;
  /** Includes those that a name in another case hides. */
  readonly registeredCount: number;
}

/** Builds the index. If several libraries define the same function name, the last one wins. */
export function indexOf(libraries: Iterable<KnownLibrary>): FunctionIndex {
  const byName = new Map<string, KnownLibrary>();
  const functions = new Map<string, KnownFunction>();
  let registeredCount = 0;
  for (const library of libraries) {
    registeredCount += library.functions.length - (byName.get(library.name)?.functions.length ?? 0);
    byName.set(library.name, library);
    // As in Redis, if two names in a library differ only in case, the first wins.
    for (const { name, flags } of library.functions.toReversed()) {
      functions.set(name.toLowerCase(), { library, script: { ...library.script, functionName: name }, flags });
    }
  }
  return { libraries: byName, functions, registeredCount };
}

/** Caches the index of the cluster's replicated libraries. Each library is loaded once, on first use. */
export class FunctionRegistry {
  /** Keyed by buffer identity: library code is replaced, never mutated. */
  readonly #loaded = new WeakMap<Buffer, KnownLibrary | string>();
  readonly #indices = new WeakMap<ConfigState, FunctionIndex>();
  #flushedUpTo = 0;

  constructor(private readonly engine: ScriptEngine) {}

  /** Loads a library and lists its functions, or returns an error message. */
  load(code: Buffer, log: ScriptHost['log']): KnownLibrary | string {
    const shebang = parseLibraryShebang(code);
    if (typeof shebang === 'string') return shebang;
    const { name, text } = shebang;
    const script = { sha: sha1(code), text };
    const functions = this.engine.load(script, log);
    const library = typeof functions === 'string' ? `ERR ${functions}` : { name, code, functions, script };
    this.#loaded.set(code, library);
    return library;
  }

  /** Returns the index for `state`. Calls `onError` once for each library that fails to load on this node. */
  of(state: ConfigState, onError: (reason: string) => void): FunctionIndex {
    const known = this.#indices.get(state);
    if (known !== undefined) return known;
    if (state.flushedUpTo > this.#flushedUpTo) this.engine.reset();
    this.#flushedUpTo = state.flushedUpTo;
    const libraries: KnownLibrary[] = [];
    const versions = [...state.versions.values()].sort((a, b) => a.stamp - b.stamp || (a.node < b.node ? -1 : 1));
    for (const { text: code } of versions) {
      if (code === undefined) continue;
      const isFirst = !this.#loaded.has(code);
      const library = this.#loaded.get(code) ?? this.load(code, () => undefined);
      if (typeof library !== 'string') libraries.push(library);
      else if (isFirst) onError(library);
    }
    const index = indexOf(libraries);
    this.#indices.set(state, index);
    return index;
  }
}
