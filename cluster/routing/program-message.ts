/** Codecs for the `QUERY_KIND.programs` request (the part after the deadline stamp) and its response. */

import { BYTES, type Codec, enumOf, FLAG, fieldsOf, listOf, U8, U64, type ValueOf } from '../bytes/codecs.js';
import { OBJECT, withAddresses } from '../wire/row-fields.js';

/** Programs with the same `client` keep their order. The server encodes `request`. */
const PROGRAM: Codec<{ id: number; client: number; mayNeedMore: boolean; request: Buffer }> = {
  write: (to, { id, client, mayNeedMore, request }) => to.u64(id).u8(client).u8(Number(mayNeedMore)).bytes(request),
  read: (from) => ({ id: from.u64(), client: from.u8(), mayNeedMore: FLAG.read(from), request: from.bytes() }),
};
export const PROGRAMS = fieldsOf({ counter: U64, confirmed: U64, programs: listOf(PROGRAM, U8) });

/** Only `committed` and `unknown` may have had an effect. After `unsuited` the leader would probably decline the same program
 * again. After `wrong host`, another node has more of its large collections. After `busy`, its keys are still locked.
 * */
const RESULT = fieldsOf({
  status: enumOf(['committed', 'declined', 'unsuited', 'unknown', 'wrong host', 'busy']),
  reply: BYTES,
});
export type ProgramResult = ValueOf<typeof RESULT>;
export const NO_REPLY: Buffer = Buffer.alloc(0);

export const programResults = withAddresses((address) =>
  fieldsOf({ counter: U64, results: listOf(RESULT, U8), rows: listOf(fieldsOf({ address, object: OBJECT })) }),
);
