/** HOT PATH (`traitsOf`). What the nodes have reported about the client's scripts. */
import { createHash } from 'node:crypto';
import { ASKED_SCRIPTS_MAX, SCRIPTS_MAX } from './limits.js';
import type { RoutesReply, ScriptTraits } from './routes.js';

export class KnownScripts {
  /** By source or lowercase SHA-1. Undefined for a script that was seen, but is not yet known. */
  readonly #traits = new Map<string, (ScriptTraits & { readonly sha: string }) | undefined>();
  /** The SHA-1 of each script to ask about. */
  readonly #wanted = new Map<string, string>();

  get hasQuestions(): boolean {
    return this.#wanted.size > 0;
  }

  traitsOf(given: string, isSource: boolean): ScriptTraits | undefined {
    const script = isSource ? given : given.toLowerCase();
    const traits = this.#traits.get(script);
    // An `EVAL` also loads its script, so a later `EVALSHA` on any key must follow it.
    if (isSource && traits !== undefined && this.#traits.has(traits.sha)) return undefined;
    if (traits !== undefined || this.#wanted.has(script)) return traits;
    // A script that is used only once is not worth a request.
    if (!this.#traits.has(script)) {
      if (this.#traits.size >= SCRIPTS_MAX) this.#traits.clear();
      this.#traits.set(script, undefined);
    } else if (this.#wanted.size < ASKED_SCRIPTS_MAX) {
      this.#wanted.set(script, isSource ? createHash('sha1').update(script).digest('hex') : script);
    }
    return undefined;
  }

  /** Returns the hashes to ask about, and a function that takes the response. */
  ask(): [shas: string[], learn: (scripts: RoutesReply['scripts']) => void] {
    const asked = [...this.#wanted];
    const learn = (scripts: RoutesReply['scripts']): void => {
      for (const [script, sha] of asked) {
        this.#wanted.delete(script);
        const traits = Object.hasOwn(scripts, sha) ? scripts[sha] : undefined;
        this.#traits.set(script, traits && { ...traits, sha });
      }
    };
    return [asked.map(([, sha]) => sha), learn];
  }
}
