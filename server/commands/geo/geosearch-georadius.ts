/** `GEOSEARCH`, `GEOSEARCHSTORE`, `GEORADIUS`, `GEORADIUSBYMEMBER` and their `_RO` variants. */

import { ORDER, ORDER_AND_NAMED } from '../../datatypes/needed-elements.js';
import type { KeySpec } from '../../protocol/catalog/described-command.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { SORTED_SET } from '../../types/sorted-set/sorted-set.js';
import { checkKeys } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { CommandError, caught } from '../command-error.js';
import { readCollection } from '../key-access.js';
import { onKey } from '../on-key.js';
import { runAtomically } from '../program.js';
import { AS_SCORED, replaceKey } from '../replace-key.js';
import { writeDistance, writePosition } from './geoadd-geopos-geodist.js';
import { findMatches, type GeoMatch } from './search.js';
import { FIRST_OPTION, readSearch, type SearchForm, type SearchOptions, storePositionIn } from './search-arguments.js';

const COST = 'O(C+M*log(M)) to test C nearby members and sort M matches, once the set is loaded or indexed';

function writeMatches(out: ReplyBuffer, matches: readonly GeoMatch[], { shows, unit }: SearchOptions): void {
  out.array(matches.length);
  for (const { name, score, distance, position } of matches) {
    if (shows.size > 0) out.array(1 + shows.size);
    out.bulk(Buffer.from(name, 'latin1'));
    if (shows.has('distance')) writeDistance(out, distance, unit);
    if (shows.has('hash')) out.integer(Math.trunc(score));
    if (shows.has('position')) writePosition(out, position);
  }
}

function searchRow(name: string, summary: string, form: SearchForm): CommandRow {
  return onKey(SORTED_SET, {
    name,
    needs: form.center === 'position' ? ORDER : ORDER_AND_NAMED,
    complexity: COST,
    summary,
    run(members, { args, out }) {
      const options = caught(() => readSearch(args, members, form));
      if (options instanceof CommandError) return options.text;
      if (options === undefined) out.array(0);
      else writeMatches(out, findMatches(members, options), options);
      return undefined;
    },
  });
}

/** Builds a handler that stores the results. `read` extracts the target key and the arguments for `readSearch`. */
function storeHandler(
  form: SearchForm,
  read: (args: readonly Buffer[]) => readonly [target: Buffer, args: readonly Buffer[]],
): Handler {
  return (call) => {
    const { server, job } = call;
    checkKeys(call, 1);
    const [to, args] = read(call.args);
    const [target, source] = [job.addressOf(to), job.addressOf(args[1] as Buffer)];
    runAtomically(call, [target, source], function* (tx) {
      const members = yield* readCollection(server, tx, source, [SORTED_SET]);
      const options = readSearch(args, members, form);
      const found = options === undefined ? [] : findMatches(members, options);
      const scored = found.map(({ name, score, distance }) =>
        options?.storesDistances ? { name, score: distance / options.unit } : { name, score },
      );
      return yield* replaceKey(tx, target, AS_SCORED, scored);
    });
  };
}

const SOURCE: KeySpec = { first: 1, last: 1, step: 1, flags: ['RO', 'access'] };

/** `GEORADIUS` and `GEORADIUSBYMEMBER` only read, unless an option says where to store the result. */
function radiusRow(name: string, summary: string, center: SearchForm['center']): CommandRow {
  const reading = searchRow(`${name}_ro`, summary, { center });
  const form: SearchForm = { center, stores: 'option' };
  const store = storeHandler(form, (args) => [args[storePositionIn(args, form) ?? 0] as Buffer, args]);
  const target: KeySpec = { ...SOURCE, flags: ['OW', 'update'] };
  const from = FIRST_OPTION[center];
  const parts: readonly KeySpec[] = [
    SOURCE,
    { ...target, option: { word: 'STORE', from }, find: (args) => [storePositionIn(args, form) ?? []].flat() },
    // The `STORE` spec above already finds this key.
    { ...target, option: { word: 'STOREDIST', from }, find: () => [] },
  ];
  return {
    name,
    keys: { ...SOURCE, parts },
    complexity: COST,
    summary: `${summary}, optionally storing the result`,
    ...(reading.onKey && { onKey: reading.onKey }),
    run: (call) => (storePositionIn(call.args, form) === undefined ? reading.run : store)(call),
  };
}

const AROUND_POSITION = 'Find the members of a geospatial index within a radius of a longitude and latitude';
const AROUND_MEMBER = 'Find the members of a geospatial index within a radius of a member';

export const searchCommands: readonly CommandRow[] = [
  searchRow('geosearch', 'Find the members of a geospatial index in a circle, a box or a polygon', {
    center: 'options',
  }),
  {
    name: 'geosearchstore',
    complexity: COST,
    summary: 'Atomically store the members of a geospatial index that are in a circle, a box or a polygon',
    run: storeHandler({ center: 'options', stores: 'always' }, ([name, target, ...rest]) => [
      target as Buffer,
      [name as Buffer, ...rest],
    ]),
  },
  radiusRow('georadius', AROUND_POSITION, 'position'),
  searchRow('georadius_ro', AROUND_POSITION, { center: 'position' }),
  radiusRow('georadiusbymember', AROUND_MEMBER, 'member'),
  searchRow('georadiusbymember_ro', AROUND_MEMBER, { center: 'member' }),
];
