/** Commands that find places around another. */

import { SORTED_SET } from '../../datatypes/sorted-set.js';
import type { KeySpec } from '../../protocol/catalog/described-command.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { checkKeys } from '../arguments/key-argument.js';
import type { CommandRow, Handler } from '../command.js';
import { CommandError, caught } from '../command-error.js';
import { readCollection } from '../key-access.js';
import { onKey } from '../on-key.js';
import { runAtomically } from '../program.js';
import { AS_SCORED, replaceKey } from '../replace-key.js';
import { writeDistance, writePosition } from './places.js';
import { type FoundPlace, placesAround } from './search.js';
import { FIRST_OPTION, readSearch, type SearchForm, type SearchWish, storePositionIn } from './search-arguments.js';

const COST =
  'O(N+log(M)) where N is the number of places in the cells around the searched area, and M the number of places in it.';

function writePlaces(out: ReplyBuffer, places: readonly FoundPlace[], { shows, unit }: SearchWish): void {
  out.array(places.length);
  for (const { name, score, distance, position } of places) {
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
    complexity: COST,
    summary,
    // Each place is compared with every corner of a polygon.
    takesMany: undefined,
    run(members, { args, out }) {
      const wish = caught(() => readSearch(args, members, form));
      if (wish instanceof CommandError) return wish.text;
      if (wish === undefined) out.array(0);
      else writePlaces(out, placesAround(members, wish), wish);
      return undefined;
    },
  });
}

/** Stores what is found under `target`. `args` are as `readSearch` wants them. */
function storing(
  form: SearchForm,
  read: (args: readonly Buffer[]) => readonly [target: Buffer, args: readonly Buffer[]],
): Handler {
  return (call) => {
    const { server, connection } = call;
    checkKeys(call, 1);
    const [to, args] = read(call.args);
    const [target, source] = [connection.addressOf(to), connection.addressOf(args[1] as Buffer)];
    runAtomically(call, [target, source], function* (tx) {
      const members = yield* readCollection(server, tx, source, [SORTED_SET]);
      const wish = readSearch(args, members, form);
      const found = wish === undefined ? [] : placesAround(members, wish);
      const scored = found.map(({ name, score, distance }) =>
        wish?.storesDistances ? { name, score: distance / wish.unit } : { name, score },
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
  const store = storing(form, (args) => [args[storePositionIn(args, form) ?? 0] as Buffer, args]);
  const target: KeySpec = { ...SOURCE, flags: ['OW', 'update'] };
  const from = FIRST_OPTION[center];
  const parts: readonly KeySpec[] = [
    SOURCE,
    { ...target, option: { word: 'STORE', from }, find: (args) => [storePositionIn(args, form) ?? []].flat() },
    // Found already.
    { ...target, option: { word: 'STOREDIST', from }, find: () => [] },
  ];
  return {
    name,
    keys: { ...SOURCE, parts },
    complexity: COST,
    summary: `${summary}, or store it`,
    ...(reading.onKey && { onKey: reading.onKey }),
    run: (call) => (storePositionIn(call.args, form) === undefined ? reading.run : store)(call),
  };
}

const AROUND_POSITION = 'Find the places of a sorted set around a longitude and latitude';
const AROUND_MEMBER = 'Find the places of a sorted set around one of them';

/** `GEOSEARCH`, `GEOSEARCHSTORE`, `GEORADIUS`, `GEORADIUSBYMEMBER`, and those with `_RO`. */
export const searchCommands: readonly CommandRow[] = [
  searchRow('geosearch', 'Find the places of a sorted set in a circle, a box or a polygon', { center: 'options' }),
  {
    name: 'geosearchstore',
    complexity: COST,
    summary: 'Store the places of a sorted set that are in a circle, a box or a polygon. It is one step',
    run: storing({ center: 'options', stores: 'always' }, ([name, target, ...rest]) => [
      target as Buffer,
      [name as Buffer, ...rest],
    ]),
  },
  radiusRow('georadius', AROUND_POSITION, 'position'),
  searchRow('georadius_ro', AROUND_POSITION, { center: 'position' }),
  radiusRow('georadiusbymember', AROUND_MEMBER, 'member'),
  searchRow('georadiusbymember_ro', AROUND_MEMBER, { center: 'member' }),
];
