/**
 * What producers have added to a stream lately, so that `XADD` with `IDMP` adds nothing twice. Each entry that was added so has an element of its
 * own, and one has the settings of `XCFGSET` (`stream-parts.ts`).
 */
import { LOWEST_ID } from './stream-id.js';
import { groupPart, PART, type StreamParts, splitGroupPart } from './stream-parts.js';

const ID_BYTES = 16;

/** What a producer calls an entry. Both are binary strings. */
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
  /** For each producer. */
  readonly namesMax: number;
}

const DEFAULTS: ProducerSettings = { durationSeconds: 100, namesMax: 100 };

export class Producers {
  /** The producer that was heard of last comes last, and so does what it has added last. */
  readonly #added = new Map<string, Map<string, Added>>();
  #settings = DEFAULTS;
  #isInOrder = true;

  constructor(private readonly parts: StreamParts) {}

  get settings(): ProducerSettings {
    return this.#settings;
  }

  /** If they change, all that is known of producers is forgotten. */
  set settings(settings: ProducerSettings) {
    const { durationSeconds, namesMax } = settings;
    if (durationSeconds === this.#settings.durationSeconds && namesMax === this.#settings.namesMax) return;
    for (const producer of [...this.#added.keys()]) this.#forgetAll(producer);
    this.#settings = settings;
    const value = Buffer.allocUnsafe(8);
    value.writeUInt32BE(durationSeconds, 0);
    value.writeUInt32BE(namesMax, 4);
    this.parts.put(PART.settings, value);
  }

  /** Takes what was there before. Undefined: it is gone. */
  take(element: string, value: Buffer | undefined): void {
    if (element === PART.settings) {
      this.#settings =
        value === undefined ? DEFAULTS : { durationSeconds: value.readUInt32BE(0), namesMax: value.readUInt32BE(4) };
      return;
    }
    const [producer, name] = splitGroupPart(element);
    if (value === undefined) {
      this.#drop({ producer, name });
    } else {
      this.#keep(
        { producer, name },
        { id: value.toString('latin1', 0, ID_BYTES), ms: Number(value.readBigUInt64BE(ID_BYTES)) },
      );
      this.#isInOrder = false;
    }
  }

  /** The id of the entry that was added so. Undefined: it was not, or too long ago. */
  idOf({ producer, name }: Insertion, nowMs: number): string | undefined {
    const added = this.#added.get(producer)?.get(name);
    return added === undefined || this.#isOver(added, nowMs) ? undefined : added.id;
  }

  /** An entry is added so now. Older ones make room for it. */
  add(insertion: Insertion, id: string, nowMs: number): void {
    this.#order();
    this.#drop(insertion);
    this.#keep(insertion, { id, ms: nowMs });
    const value = Buffer.allocUnsafe(ID_BYTES + 8);
    value.write(id, 0, 'latin1');
    value.writeBigUInt64BE(BigInt(nowMs), ID_BYTES);
    this.parts.put(elementName(insertion), value);
    const { producer } = insertion;
    const own = this.#added.get(producer);
    for (const [name, added] of own ?? []) {
      if ((own?.size ?? 0) <= this.#settings.namesMax && !this.#isOver(added, nowMs)) break;
      this.#forget({ producer, name });
    }
    // Who was heard of longest ago may never come again.
    for (const [other, names] of this.#added) {
      const last = [...names.values()].at(-1) ?? { id: LOWEST_ID, ms: 0 };
      if (other === producer || !this.#isOver(last, nowMs)) break;
      this.#forgetAll(other);
    }
  }

  /** How many producers are known, and how many entries of theirs. */
  counts(nowMs: number): { readonly producers: number; readonly names: number } {
    const living = Array.from(
      this.#added.values(),
      (names) => [...names.values()].filter((added) => !this.#isOver(added, nowMs)).length,
    );
    return {
      producers: living.filter((count) => count > 0).length,
      names: living.reduce((sum, count) => sum + count, 0),
    };
  }

  /** Whether the settings were changed, or a record has not expired yet. */
  hasState(nowMs: number): boolean {
    const { durationSeconds, namesMax } = this.#settings;
    const isDefault = durationSeconds === DEFAULTS.durationSeconds && namesMax === DEFAULTS.namesMax;
    return !isDefault || this.counts(nowMs).names > 0;
  }

  /** The records that have not expired: producers by name, and their entries by id. */
  records(nowMs: number): readonly ProducerRecords[] {
    const all = Array.from(this.#added, ([producer, names]) => ({
      producer,
      entries: [...names]
        .flatMap(([name, added]) => (this.#isOver(added, nowMs) ? [] : [{ name, id: added.id }]))
        .sort((a, b) => (a.id < b.id ? -1 : 1)),
    }));
    return all.filter(({ entries }) => entries.length > 0).sort((a, b) => (a.producer < b.producer ? -1 : 1));
  }

  #isOver({ ms }: Added, nowMs: number): boolean {
    return ms + this.#settings.durationSeconds * 1000 <= nowMs;
  }

  #keep({ producer, name }: Insertion, added: Added): void {
    const names = this.#added.get(producer) ?? new Map<string, Added>();
    names.set(name, added);
    this.#added.delete(producer);
    this.#added.set(producer, names);
  }

  #drop({ producer, name }: Insertion): void {
    const names = this.#added.get(producer);
    names?.delete(name);
    if (names?.size === 0) this.#added.delete(producer);
  }

  #forget(insertion: Insertion): void {
    this.#drop(insertion);
    this.parts.delete(elementName(insertion));
  }

  #forgetAll(producer: string): void {
    for (const name of [...(this.#added.get(producer)?.keys() ?? [])]) this.#forget({ producer, name });
  }

  /** Elements that were there before come in any order. */
  #order(): void {
    if (this.#isInOrder) return;
    this.#isInOrder = true;
    const all = [...this.#added].flatMap(([producer, names]) =>
      Array.from(names, ([name, added]) => ({ producer, name, added })),
    );
    this.#added.clear();
    for (const { added, ...insertion } of all.sort((a, b) => a.added.ms - b.added.ms)) this.#keep(insertion, added);
  }
}

function elementName({ producer, name }: Insertion): string {
  return groupPart(PART.added, producer, name);
}
