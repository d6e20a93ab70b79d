import { parseSampleOptions } from '../../../commands/arguments/sample-arguments.js';
import type { CommandRow } from '../../../commands/command.js';
import { onParsed } from '../../../commands/parsed-row.js';
import { HASH } from '../../../datatypes/keyed.js';
import { randomNames } from '../../../datatypes/random-names.js';
import { replySizeError } from '../../../datatypes/reply-size.js';
import { eachOf } from '../../../datatypes/work.js';
import { writeField, writeValue } from './field-replies.js';

const OPTION = 'WITHVALUES';

/** `HRANDFIELD`. */
export const randomFieldCommands: readonly CommandRow[] = [
  onParsed(HASH, {
    name: 'hrandfield',
    complexity: 'O(N+M) to load all N elements and pick M',
    summary: 'Get random fields of a hash. With a negative count they may repeat',
    parse: (args) => parseSampleOptions(args, OPTION),
    *run(hash, { count, withValues }, { out, random }) {
      const fields = yield* randomNames(hash, count ?? 1, random);
      if (count === undefined) {
        const [field] = fields;
        if (field === undefined) out.nullBulk();
        else writeField(out, field);
        return undefined;
      }
      const lengths = fields.map((field) => field.length + (withValues ? (hash.get(field)?.length ?? 0) : 0));
      const error = count < 0 ? replySizeError(lengths) : undefined;
      if (error !== undefined) return error;
      out.array(withValues && out.resp === 2 ? fields.length * 2 : fields.length);
      yield* eachOf(fields, (field) => {
        if (withValues && out.resp === 3) out.array(2);
        writeField(out, field);
        if (withValues) writeValue(out, hash, field);
      });
      return undefined;
    },
  }),
];
