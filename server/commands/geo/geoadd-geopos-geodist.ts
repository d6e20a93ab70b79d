/** `GEOADD`, `GEODIST`, `GEOHASH`, `GEOPOS`. Locations are sorted set members with geohashes as scores. */

import { distanceBetween } from '../../datatypes/geo/distances.js';
import { geohashText, type Position, positionOf, scoreOf } from '../../datatypes/geo/geohash.js';
import { LOOKED_UP } from '../../datatypes/needed-elements.js';
import { fixedText } from '../../protocol/resp/number-text.js';
import type { ReplyBuffer } from '../../protocol/resp/reply-buffer.js';
import { type ZaddArguments, zaddRow } from '../../types/sorted-set/commands/zadd-zincrby-zrem.js';
import { type Member, SORTED_SET, type SortedSet } from '../../types/sorted-set/sorted-set.js';
import { keyword } from '../arguments/words.js';
import type { CommandRow } from '../command.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { onKey } from '../on-key.js';
import { onParsed } from '../parsed-row.js';
import { readPosition, readUnit } from './position-arguments.js';

const OPTIONS: ReadonlySet<string> = new Set(['NX', 'XX', 'CH']);
const COST = 'O(M) for M named members';

function parseGeoadd(args: readonly Buffer[]): ZaddArguments {
  const options = new Set<string>();
  let at = 2;
  for (; at < args.length && OPTIONS.has(keyword(args[at])); at++) options.add(keyword(args[at]));
  if ((args.length - at) % 3 !== 0 || (options.has('NX') && options.has('XX'))) fail(SYNTAX_ERROR);
  const members: Member[] = [];
  for (; at < args.length; at += 3) {
    const [east, north, name] = args.slice(at, at + 3) as [Buffer, Buffer, Buffer];
    const position = readPosition(east, north);
    members.push({ name: name.toString('latin1'), score: scoreOf(position) });
  }
  return { options, members };
}

/** Returns a member's position, or undefined if it is missing. */
export function positionIn(members: SortedSet, name: Buffer): Position | undefined {
  const score = members.score(name.toString('latin1'));
  return score === undefined ? undefined : positionOf(score);
}

export function writePosition(out: ReplyBuffer, { longitude, latitude }: Position): void {
  out.array(2);
  for (const degrees of [longitude, latitude]) out.double(degrees);
}

/** Writes a distance in the requested unit. `unit` is in metres. */
export function writeDistance(out: ReplyBuffer, metres: number, unit: number): void {
  out.bulkText(fixedText(metres / unit, 4));
}

export const geoMemberCommands: readonly CommandRow[] = [
  zaddRow({ name: 'geoadd', summary: 'Add members to a geospatial index, or update their positions' }, parseGeoadd),
  onParsed(SORTED_SET, {
    name: 'geodist',
    needs: LOOKED_UP,
    summary: 'Measure how far apart two members are',
    parse: (args) => (args.length > 5 ? fail(SYNTAX_ERROR) : args.length === 4 ? 1 : readUnit(args[4])),
    run(members, unit, { args, out }) {
      const [from, to] = [positionIn(members, args[2] as Buffer), positionIn(members, args[3] as Buffer)];
      if (from === undefined || to === undefined) out.nullBulk();
      else writeDistance(out, distanceBetween(from, to), unit);
      return undefined;
    },
  }),
  onKey(SORTED_SET, {
    name: 'geohash',
    needs: LOOKED_UP,
    complexity: COST,
    summary: 'Get the geohashes of members of a geospatial index',
    run(members, { args, out }) {
      out.array(args.length - 2);
      for (const name of args.slice(2)) {
        const position = positionIn(members, name);
        if (position === undefined) out.nullBulk();
        else out.bulkText(geohashText(position));
      }
      return undefined;
    },
  }),
  onKey(SORTED_SET, {
    name: 'geopos',
    needs: LOOKED_UP,
    complexity: COST,
    summary: 'Get the longitudes and latitudes of members of a geospatial index',
    run(members, { args, out }) {
      out.array(args.length - 2);
      for (const name of args.slice(2)) {
        const position = positionIn(members, name);
        if (position === undefined) out.nullArray();
        else writePosition(out, position);
      }
      return undefined;
    },
  }),
];
