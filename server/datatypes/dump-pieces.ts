/**
 * The pseudo-command behind `DUMP … CURSOR`, which the leader of a large collection serves from a snapshot.
 *
 * ```
 *   request:   `DUMP_PIECE` | RDB version | id | number of the piece         in decimal
 *   response:  `&`, or `.` for the last | losses, as in `dumped-key.ts` | id of the snapshot | part of the payload
 *              `_`: the snapshot has no element          empty: not possible
 * ```
 */

import type { DumpEncoder, DumpNeed } from '../../cluster/collections/key-command.js';
import { DUMP_ID_BYTES } from '../../cluster/collections/key-command.js';
import type { Element } from '../../cluster/versioning/collection.js';
import { typeModule } from '../types/table.js';
import { decodeLosses, encodeLosses, type VersionedKey } from './dumped-key.js';
import { uncheckedFooter } from './rdb/payload.js';
import { PayloadWriter } from './rdb/payload-writer.js';
import type { Loss, RdbEncoder } from './rdb/rdb-codec.js';

export const DUMP_PIECE: Buffer = Buffer.from('dump piece');
const MORE = 38;
const LAST = 46;
const NO_ELEMENTS = Buffer.from('_');
const PAYLOAD_AT = 2 + DUMP_ID_BYTES;
const IMPOSSIBLE = Buffer.alloc(0);

export interface Piece extends VersionedKey {
  readonly id: string;
  readonly isLast: boolean;
}

export function pieceNeed(words: readonly Buffer[]): DumpNeed {
  const [, version, id = '', number] = words.map((word) => word.toString('latin1'));
  const begin: DumpNeed['begin'] = (type, nowMs, snapshotId) => {
    const { rdb } = typeModule(type);
    return rdb.isDumpedWhole ? undefined : new Pieces(rdb.encoder(Number(version), nowMs), snapshotId);
  };
  return { kind: 'dump', id, number: Number(number) || 0, begin };
}

export function decodePiece(response: Buffer): Piece | 'missing' | undefined {
  if (response[0] !== MORE && response[0] !== LAST) return response.equals(NO_ELEMENTS) ? 'missing' : undefined;
  return {
    id: response.toString('hex', 2, PAYLOAD_AT),
    payload: response.subarray(PAYLOAD_AT),
    losses: decodeLosses(response[1]),
    isLast: response[0] === LAST,
  };
}

class Pieces implements DumpEncoder {
  #to = new PayloadWriter();
  /** Undefined until the header is written. */
  #losses: readonly Loss[] | undefined;
  /** The elements that were surveyed, and not encoded yet. */
  #left = 0;

  constructor(
    private readonly encoder: RdbEncoder,
    private readonly id: string,
  ) {}

  survey(elements: readonly Element[]): void {
    for (const element of elements) this.encoder.survey(element);
    this.#left += elements.length;
  }

  encode(elements: readonly Element[]): void {
    if (elements.length > 0) this.#losses ??= this.encoder.begin(this.#to);
    for (const element of elements) this.encoder.write(this.#to, element);
    this.#left -= elements.length;
  }

  take(isLast: boolean): Buffer {
    if (isLast && this.#left !== 0) return IMPOSSIBLE;
    if (isLast && this.#losses === undefined) return NO_ELEMENTS;
    if (isLast) this.#to.raw(uncheckedFooter(this.encoder.end(this.#to)));
    const { pieces } = this.#to;
    this.#to = new PayloadWriter();
    return Buffer.concat([
      Buffer.of(isLast ? LAST : MORE, encodeLosses(this.#losses ?? [])),
      Buffer.from(this.id, 'hex'),
      ...pieces,
    ]);
  }
}
