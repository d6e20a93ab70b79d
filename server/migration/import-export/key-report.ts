import { countText } from '../../monitoring/status/format.js';

const LISTED_MAX = 100;
const NAME_CHARS_MAX = 200;

/** Lists the keys that differ between a file and a cluster, as they are found. */
export class KeyReport {
  count = 0;
  readonly #print: (line: string) => void;
  readonly #listedMax: number;

  constructor(print: (line: string) => void, listsAll: boolean) {
    this.#print = print;
    this.#listedMax = listsAll ? Number.POSITIVE_INFINITY : LISTED_MAX;
  }

  /** `db` is the kind of an entry that is no key. */
  add(db: number | 'library' | 'search index', name: Buffer, reason: string): void {
    if (this.count++ >= this.#listedMax) return;
    this.#print(`${typeof db === 'string' ? db : `db ${db}`} ${shownName(name)}: ${reason}`);
  }

  end(): void {
    const unlisted = this.count - this.#listedMax;
    if (unlisted > 0) this.#print(`and ${countText(unlisted)} more (--list-all names them)`);
  }
}

/** A key's name for messages: quoted, escaped and shortened. */
export function shownName(name: Buffer): string {
  return JSON.stringify(name.toString('latin1', 0, NAME_CHARS_MAX));
}
