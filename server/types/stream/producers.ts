/**
 * Records each producer's recent stream entries, so that `XADD … IDMP` can deduplicate. Each record is an element of
 * the stream, and one more element holds the `XCFGSET` settings (`parts.ts`).
 */
import { LOWEST_ID } from './id.js';
import { groupPart, PART, type StreamParts, splitGroupPart } from './parts.js';

const ID_BYTES = 16;

/** A producer ID and its idempotency ID for an entry. Both are binary strings. */
export interface Insertion {
  readonly producer: string;
  readonly name: string;
}

interface Added {
  readonly id: string;
  readonly ms: number;
}

interface ProducerRecords {
  readonly producer: string;
  readonly entries: readonly { readonly name: string; readonly id: string }[];
}

export interface ProducerSettings {
  readonly durationSeconds: number;
  /** Maximum idempotency IDs kept per producer. */
  readonly namesMax: number;
}

const DEFAULTS: ProducerSettings = { durationSeconds: 100, namesMax: 100 };

export class Producers {
  /** Records by producer and idempotency ID. Both maps are ordered from least to most recent. */
  readonly #added = new Map<string, Map<string, Added>>();
  #settings = DEFAULTS;
  #isInOrder = true;

  constructor(private readonly parts: StreamParts) {}

  get settings(): ProducerSettings {
    return this.#settings;
  }

  /** Changing the settings deletes all producer records. */
  set settings(settings: ProducerSettings) {
    const { durationSeconds, namesMax } = settings;
    if (durationSeconds === this.#settings.durationSeconds && namesMax === this.#settings.namesMax) return;
    for (const producer of [...this.#added.keys()]) this.#deleteAll(producer);
    this.#settings = settings;
    const value = Buffer.allocUnsafe(8);
    value.writeUInt32BE(durationSeconds, 0);
    value.writeUInt32BE(namesMax, 4);
    this.parts.put(PART.settings, value);
  }

  /** Loads a stored element. An undefined value means that it was deleted. */
  load(element: string, value: Buffer | undefined): void {
    if (element === PART.settings) {
      this.#settings =
        value === undefined ? DEFAULTS : { durationSeconds: value.readUInt32BE(0), namesMax: value.readUInt32BE(4) };
      return;
    }
    const [producer, name] = splitGroupPart(element);
    if (value === undefined) {
      this.#unindex({ producer, name });
    } else {
      this.#index(
        { producer, name },
        { id: value.toString('latin1', 0, ID_BYTES), ms: Number(value.readBigUInt64BE(ID_BYTES)) },
      );
      this.#isInOrder = false;
    }
  }

  /** Returns the entry ID recorded for this insertion, or undefined if there is no record or it has expired. */
  idOf({ producer, name }: Insertion, nowMs: number): string | undefined {
    const added = this.#added.get(producer)?.get(name);
    return added === undefined || this.#isExpired(added, nowMs) ? undefined : added.id;
  }

  /** Records an insertion and evicts expired or excess records. */
  add(insertion: Insertion, id: string, nowMs: number): void {
    this.#sortByTime();
    this.#unindex(insertion);
    this.#index(insertion, { id, ms: nowMs });
    const value = Buffer.allocUnsafe(ID_BYTES + 8);
    value.write(id, 0, 'latin1');
    value.writeBigUInt64BE(BigInt(nowMs), ID_BYTES);
    this.parts.put(elementName(insertion), value);
    const { producer } = insertion;
    const own = this.#added.get(producer);
    for (const [name, added] of own ?? []) {
      if ((own?.size ?? 0) <= this.#settings.namesMax && !this.#isExpired(added, nowMs)) break;
      this.#delete({ producer, name });
    }
    // Also clean up idle producers, which may never write again.
    for (const [other, names] of this.#added) {
      const last = [...names.values()].at(-1) ?? { id: LOWEST_ID, ms: 0 };
      if (other === producer || !this.#isExpired(last, nowMs)) break;
      this.#deleteAll(other);
    }
  }

  /** Counts the unexpired records and the producers that have any. */
  counts(nowMs: number): { readonly producers: number; readonly names: number } {
    const liveCounts = Array.from(
      this.#added.values(),
      (names) => [...names.values()].filter((added) => !this.#isExpired(added, nowMs)).length,
    );
    return {
      producers: liveCounts.filter((count) => count > 0).length,
      names: liveCounts.reduce((sum, count) => sum + count, 0),
    };
  }

  /** Whether there is any idempotency state: non-default settings or an unexpired record. */
  hasState(nowMs: number): boolean {
    const { durationSeconds, namesMax } = this.#settings;
    const isDefault = durationSeconds === DEFAULTS.durationSeconds && namesMax === DEFAULTS.namesMax;
    return !isDefault || this.counts(nowMs).names > 0;
  }

  /** Returns the unexpired idempotency records, with producers sorted by name and their entries by id. */
  records(nowMs: number): readonly ProducerRecords[] {
    const all = Array.from(this.#added, ([producer, names]) => ({
      producer,
      entries: [...names]
        .flatMap(([name, added]) => (this.#isExpired(added, nowMs) ? [] : [{ name, id: added.id }]))
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
    }));
    return all.filter(({ entries }) => entries.length > 0).sort((a, b) => (a.producer < b.producer ? -1 : 1));
  }

  #isExpired({ ms }: Added, nowMs: number): boolean {
    return ms + this.#settings.durationSeconds * 1000 <= nowMs;
  }

  #index({ producer, name }: Insertion, added: Added): void {
    const names = this.#added.get(producer) ?? new Map<string, Added>();
    names.set(name, added);
    this.#added.delete(producer);
    this.#added.set(producer, names);
  }

  #unindex({ producer, name }: Insertion): void {
    const names = this.#added.get(producer);
    names?.delete(name);
    if (names?.size === 0) this.#added.delete(producer);
  }

  #delete(insertion: Insertion): void {
    this.#unindex(insertion);
    this.parts.delete(elementName(insertion));
  }

  #deleteAll(producer: string): void {
    for (const name of [...(this.#added.get(producer)?.keys() ?? [])]) this.#delete({ producer, name });
  }

  /** Restores time order, because stored records are loaded in arbitrary order. */
  #sortByTime(): void {
    if (this.#isInOrder) return;
    this.#isInOrder = true;
    const all = [...this.#added].flatMap(([producer, names]) =>
      Array.from(names, ([name, added]) => ({ producer, name, added })),
    );
    this.#added.clear();
    for (const { added, ...insertion } of all.sort((a, b) => a.added.ms - b.added.ms)) this.#index(insertion, added);
  }
}

function elementName({ producer, name }: Insertion): string {
  return groupPart(PART.added, producer, name);
}
