/**
 * What the configuration of one node says beside what all nodes share. Of both, the later counts. A configuration counts from the
 * start at which it said something new, so that a restart alone undoes no change, and an edited file has effect.
 */
import type { Log } from '../ports/log.js';
import type { Store } from '../ports/store.js';
import type { NodeId } from '../ring/ring.js';
import { KeptRow } from '../storage/disk/kept-row.js';
import type { HybridClock } from '../versioning/hybrid-clock.js';
import { textRow } from './text-row.js';
import type { TextState, TextVersion } from './text-state.js';

export type Texts = ReadonlyMap<string, Buffer>;

export interface ConfiguredParts {
  readonly store: Store;
  readonly hybridClock: Pick<HybridClock, 'next'>;
  readonly self: NodeId;
  readonly log: Log;
}

export class ConfiguredTexts {
  readonly #parts: ConfiguredParts;
  readonly #row: KeptRow<TextState>;
  #state: TextState;

  /** `kept`: what the store of this node had. */
  constructor(parts: ConfiguredParts, kept: TextState) {
    this.#parts = parts;
    this.#state = kept;
    this.#row = new KeptRow(
      parts.store,
      textRow('configured users'),
      () => this.#state,
      () => undefined,
    );
  }

  /** The configuration as it is read at a start. */
  read(texts: Texts): void {
    const { hybridClock, self } = this.#parts;
    const state = reread(this.#state, texts, hybridClock.next(), self);
    if (state !== this.#state) this.#keep(state);
  }

  /** The configuration was written, or read again, while the node runs: it is what holds now. */
  written(texts: Texts): void {
    const { hybridClock, self: node } = this.#parts;
    const stamp = hybridClock.next();
    const versions = new Map([...texts].map(([name, text]) => [name, { stamp, node, text }]));
    this.#keep({ flushedUpTo: 0, versions });
  }

  /** What holds at this node. */
  inForce(shared: TextState): Texts {
    return later(this.#state, shared);
  }

  stop(): Promise<void> {
    return this.#row.idle();
  }

  #keep(state: TextState): void {
    this.#state = state;
    void this.#row.save().then((error) => {
      if (error === undefined) return;
      this.#parts.log.error({ reason: error.message }, 'what the configuration says of users could not be stored');
    });
  }
}

/**
 * What a configuration says now, and from when on: `kept` itself if that is nothing new. What it says for the first time in a folder is
 * older than any change.
 */
export function reread(kept: TextState, texts: Texts, nowStamp: number, node: NodeId): TextState {
  const before = kept.versions;
  const versions = new Map<string, TextVersion>();
  let isNew = before.size === 0;
  for (const name of new Set([...before.keys(), ...texts.keys()])) {
    const [old, text] = [before.get(name), texts.get(name)];
    const isOld = old?.text === undefined || text === undefined ? old?.text === text : old.text.equals(text);
    isNew ||= !isOld;
    const stamp = before.size === 0 ? 0 : isOld ? (old?.stamp ?? 0) : nowStamp;
    versions.set(name, { stamp, node, text });
  }
  return isNew ? { flushedUpTo: 0, versions } : kept;
}

/** Of each text the later version, if it is not deleted. */
export function later(configured: TextState, shared: TextState): Texts {
  const texts = new Map<string, Buffer>();
  for (const name of new Set([...configured.versions.keys(), ...shared.versions.keys()])) {
    const own = configured.versions.get(name);
    const told = shared.versions.get(name);
    const toldAt = told?.stamp ?? shared.flushedUpTo;
    const isOwn = own !== undefined && (toldAt === 0 || own.stamp > toldAt);
    const text = isOwn ? own.text : told?.text;
    if (text !== undefined) texts.set(name, text);
  }
  return texts;
}
