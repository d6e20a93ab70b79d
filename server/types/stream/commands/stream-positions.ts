/** The ids from which one `XREAD` or `XREADGROUP` reads its streams. */

import { fail } from '../../../commands/command-error.js';
import { INVALID_ID, LOWEST_ID, parseId } from '../id.js';
import type { StreamSummary } from './stream-summary.js';
import type { XreadArguments } from './xread-arguments.js';

export const LAST = '$';
export const LAST_ENTRY = '+';
const NEW = '>';
const MEANINGLESS_LAST =
  'ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result set.';
const ONLY_OF_GROUPS =
  'ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.';

export class StreamPositions {
  /** Whether the streams and ids have passed `check`. A single stream's read does the same, unless it is from `$`. */
  isChecked: boolean;
  /** For each stream a 16-byte id, a symbol that the command allows, or undefined if the argument is invalid. */
  readonly #ids: (string | undefined)[];
  /** `CLAIM` does not apply when reading the consumer's own pending entries, nor, in Redis, to any later stream. */
  readonly #claimingCount: number;

  constructor(private readonly reading: XreadArguments) {
    const symbols = reading.group === undefined ? [LAST, LAST_ENTRY] : [NEW];
    this.#ids = reading.ids.map((id) => symbols.find((symbol) => isSymbol(id, symbol)) ?? parseId(id));
    this.isChecked = this.#ids.length === 1 && this.#ids[0] !== undefined && this.#ids[0] !== LAST;
    this.#claimingCount = reading.claimMs === undefined ? 0 : [...this.#ids, ''].findIndex((id) => id !== NEW);
  }

  /** Throws the `CommandError` for an invalid id. */
  at(index: number): string {
    return this.#ids[index] ?? fail(this.#errorOf(this.reading.ids[index].toString('latin1')));
  }

  isFromLast(index: number): boolean {
    return isSymbol(this.reading.ids[index], LAST);
  }

  claims(index: number): boolean {
    return index < this.#claimingCount;
  }

  /** Validates a stream's id, and resolves `$` to `lastId`. */
  check(index: number, lastId: string): void {
    if (this.at(index) === LAST) this.#ids[index] = lastId;
  }

  /** Whether a read may return something. A consumer's history is part of the reply even if it is empty. */
  mayFind(index: number, { topId, hasUnread, hasPending }: StreamSummary): boolean {
    const id = this.at(index);
    if (this.reading.group === undefined) return topId > (id === LAST_ENTRY ? LOWEST_ID : id);
    return id !== NEW || hasUnread || (hasPending && this.claims(index));
  }

  #errorOf(text: string): string {
    if (this.reading.group === undefined) return text === NEW ? ONLY_OF_GROUPS : INVALID_ID;
    return text === LAST || text === LAST_ENTRY ? MEANINGLESS_LAST.replaceAll(LAST, text) : INVALID_ID;
  }
}

function isSymbol(argument: Buffer, symbol: string): boolean {
  return argument.length === 1 && argument[0] === symbol.charCodeAt(0);
}
