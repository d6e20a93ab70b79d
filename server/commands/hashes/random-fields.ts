import { HASH } from '../../datatypes/keyed.js';
import { drawn } from '../../datatypes/lots.js';
import { replyFault } from '../../datatypes/reply-fault.js';
import { eachOf } from '../../datatypes/work.js';
import { readDraw } from '../arguments/draw-arguments.js';
import type { CommandRow } from '../command.js';
import { onParsed } from '../parsed-row.js';
import { writeField, writeValue } from './write-fields.js';

const OPTION = 'WITHVALUES';

/** `HRANDFIELD`. */
export const randomFieldCommands: readonly CommandRow[] = [
  onParsed(HASH, {
    name: 'hrandfield',
    complexity: 'O(N) where N is the number of fields returned.',
    summary: 'Get random fields of a hash. With a negative count they may repeat',
    parse: (args) => readDraw(args, OPTION),
    *run(hash, { count, showsValues }, { out }) {
      const fields = yield* drawn(hash, count ?? 1);
      if (count === undefined) {
        const [field] = fields;
        if (field === undefined) out.nullBulk();
        else writeField(out, field);
        return undefined;
      }
      const lengths = fields.map((field) => field.length + (showsValues ? (hash.get(field)?.length ?? 0) : 0));
      const fault = count < 0 ? replyFault(lengths) : undefined;
      if (fault !== undefined) return fault;
      out.array(showsValues && out.resp === 2 ? fields.length * 2 : fields.length);
      yield* eachOf(fields, (field) => {
        if (showsValues && out.resp === 3) out.array(2);
        writeField(out, field);
        if (showsValues) writeValue(out, hash, field);
      });
      return undefined;
    },
  }),
];
