/** The functions of the libraries that a node knows. */
import type { TextState } from '../../cluster/replicated-config/text-state.js';
import { libraryHeading } from './headings.js';
import { sha1 } from './host-functions.js';
import type { ScriptEngine } from './script-engine.js';
import type { LibraryFunction, Script, ScriptHost } from './script-host.js';

export interface KnownLibrary {
  readonly name: string;
  readonly code: Buffer;
  readonly functions: readonly LibraryFunction[];
  /** What the interpreter gets of it. */
  readonly script: Script;
}

export interface KnownFunction {
  readonly library: KnownLibrary;
  readonly script: Script;
  readonly flags: readonly string[];
}

export interface FunctionIndex {
  readonly libraries: ReadonlyMap<string, KnownLibrary>;
  /** By their names in lower case. */
  readonly functions: ReadonlyMap<string, KnownFunction>;
}

/** Lists the functions of libraries. If several have one of the same name, the last of them has it. */
export function indexOf(libraries: Iterable<KnownLibrary>): FunctionIndex {
  const byName = new Map<string, KnownLibrary>();
  const functions = new Map<string, KnownFunction>();
  for (const library of libraries) {
    byName.set(library.name, library);
    // The first of two names that differ in case only is called, as in Redis.
    for (const { name, flags } of library.functions.toReversed()) {
      functions.set(name.toLowerCase(), { library, script: { ...library.script, functionName: name }, flags });
    }
  }
  return { libraries: byName, functions };
}

/** Keeps an index of what the cluster knows. Each library is loaded once, when somebody asks for functions. */
export class FunctionBook {
  /** Codes are never changed, only replaced. */
  readonly #loaded = new WeakMap<Buffer, KnownLibrary | string>();
  readonly #indices = new WeakMap<TextState, FunctionIndex>();

  constructor(private readonly engine: ScriptEngine) {}

  /** Loads a library and lists its functions. A text tells why that is not possible. */
  load(code: Buffer, log: ScriptHost['log']): KnownLibrary | string {
    const heading = libraryHeading(code);
    if (typeof heading === 'string') return heading;
    const { name, text } = heading;
    const script = { sha: sha1(code), text };
    const functions = this.engine.load(script, log);
    const library = typeof functions === 'string' ? `ERR ${functions}` : { name, code, functions, script };
    this.#loaded.set(code, library);
    return library;
  }

  /** `onFault` is told once of each library that does not load here. */
  of(state: TextState, onFault: (reason: string) => void): FunctionIndex {
    const known = this.#indices.get(state);
    if (known !== undefined) return known;
    const libraries: KnownLibrary[] = [];
    const versions = [...state.versions.values()].sort((a, b) => a.stamp - b.stamp || (a.node < b.node ? -1 : 1));
    for (const { text: code } of versions) {
      if (code === undefined) continue;
      const isFirst = !this.#loaded.has(code);
      const library = this.#loaded.get(code) ?? this.load(code, () => undefined);
      if (typeof library !== 'string') libraries.push(library);
      else if (isFirst) onFault(library);
    }
    const index = indexOf(libraries);
    this.#indices.set(state, index);
    return index;
  }
}
