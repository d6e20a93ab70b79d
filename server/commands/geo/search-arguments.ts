/** Parses geo search arguments. Like Redis, checks the key first and then the options in order. */

import type { Position } from '../../datatypes/geo/geohash.js';
import { parseDouble } from '../../datatypes/parse-double.js';
import type { SortedSet } from '../../types/sorted-set/sorted-set.js';
import { integerOf, keyword } from '../arguments/words.js';
import { fail, SYNTAX_ERROR } from '../command-error.js';
import { positionIn } from './geoadd-geopos-geodist.js';
import { polygonOf } from './polygon.js';
import { readPosition, readUnit } from './position-arguments.js';
import type { Search } from './search.js';
import type { Shape } from './search-cells.js';

/** Each candidate is tested against every vertex of a polygon. */
const ARGUMENTS_MAX = 1024;

export interface SearchOptions extends Search {
  /** The unit of returned distances, in metres. */
  readonly unit: number;
  readonly shows: ReadonlySet<Shown>;
  readonly storesDistances: boolean;
}

export type Shown = 'distance' | 'hash' | 'position';

/** The syntax specific to one search command. */
export interface SearchForm {
  /** How the centre is given: by an option, or as leading coordinates or member name. */
  readonly center: 'options' | 'position' | 'member';
  /** Whether results are stored with a `STORE` option, or always, under the command's first key. */
  readonly stores?: 'option' | 'always';
}

/** The options parsed so far. */
interface Draft {
  center: Position | undefined;
  centerBy: 'member' | 'position' | 'polygon' | undefined;
  size: Size | undefined;
  order: Search['order'];
  countMax: number | undefined;
  takesAny: boolean;
  storesDistances: boolean;
  isStored: boolean;
  readonly shows: Set<Shown>;
}

type Size = Omit<Shape, 'center'> & { readonly unit: number };

interface Option {
  /** Minimum number of arguments of the option. */
  readonly words: number;
  /** Receives all remaining arguments. May return how many it consumed beyond the minimum. */
  read(draft: Draft, words: readonly Buffer[], members: SortedSet): unknown;
}

function flag(read: (draft: Draft) => void): Option {
  return { words: 0, read };
}

const OPTIONS: Readonly<Record<string, Option>> = {
  WITHDIST: flag((draft) => draft.shows.add('distance')),
  WITHHASH: flag((draft) => draft.shows.add('hash')),
  WITHCOORD: flag((draft) => draft.shows.add('position')),
  ANY: flag((draft) => {
    draft.takesAny = true;
  }),
  ASC: flag((draft) => {
    draft.order = 'nearest';
  }),
  DESC: flag((draft) => {
    draft.order = 'farthest';
  }),
  COUNT: {
    words: 1,
    read(draft, [count]) {
      const number = integerOf(count);
      if (number <= 0n) fail('ERR COUNT must be > 0');
      draft.countMax = Number(number);
    },
  },
};

const CENTER_AND_SIZE: Readonly<Record<string, Option>> = {
  FROMMEMBER: {
    words: 1,
    read(draft, [name], members) {
      if (draft.centerBy !== undefined && draft.centerBy !== 'member') fail(SYNTAX_ERROR);
      draft.centerBy = 'member';
      readMember(draft, name, members);
    },
  },
  FROMLONLAT: {
    words: 2,
    read(draft, [east, north]) {
      if (draft.centerBy !== undefined && draft.centerBy !== 'position') fail(SYNTAX_ERROR);
      draft.centerBy = 'position';
      draft.center = readPosition(east, north);
    },
  },
  BYRADIUS: {
    words: 2,
    read: (draft, words) =>
      draft.size && draft.size.radius === undefined ? fail(SYNTAX_ERROR) : readRadius(draft, words),
  },
  BYBOX: {
    words: 3,
    read: (draft, words) => (draft.size && !isBox(draft.size) ? fail(SYNTAX_ERROR) : readBox(draft, words)),
  },
  // A Valkey extension.
  BYPOLYGON: {
    words: 1,
    read(draft, words) {
      const isOther = draft.size !== undefined && draft.size.corners === undefined;
      return isOther || (draft.centerBy ?? 'polygon') !== 'polygon' ? fail(SYNTAX_ERROR) : readPolygon(draft, words);
    },
  },
};

const storing = (words: number, storesDistances: boolean): Option => ({
  words,
  read(draft) {
    draft.isStored = true;
    draft.storesDistances = storesDistances;
  },
});

/** Options that store the result under the key that follows them. */
const STORE_OPTIONS: Readonly<Record<string, Option>> = { STORE: storing(1, false), STOREDIST: storing(1, true) };

function optionsOf({ center, stores }: SearchForm): Readonly<Record<string, Option>> {
  return {
    ...OPTIONS,
    ...(center === 'options' && CENTER_AND_SIZE),
    ...(stores === 'option' && STORE_OPTIONS),
    ...(stores === 'always' && { STOREDIST: storing(0, true) }),
  };
}

/**
 * Parses `key [centre radius unit] [options]`. `members` is the key's sorted set. Returns undefined if the arguments
 * are valid but the key is missing.
 */
export function readSearch(args: readonly Buffer[], members: SortedSet, form: SearchForm): SearchOptions | undefined {
  if (args.length > ARGUMENTS_MAX) fail(`ERR ${keyword(args[0])} takes at most ${ARGUMENTS_MAX - 1} arguments`);
  const draft: Draft = {
    center: undefined,
    centerBy: undefined,
    size: undefined,
    order: undefined,
    countMax: undefined,
    takesAny: false,
    storesDistances: false,
    isStored: form.stores === 'always',
    shows: new Set(),
  };
  readFirst(draft, args, members, form);
  readOptions(draft, args, members, form);
  const { center, size, countMax = Number.POSITIVE_INFINITY, ...rest } = draft;
  if (members.size === 0) return undefined;
  if (center === undefined || size === undefined) fail(SYNTAX_ERROR);
  const { unit, ...shape } = size;
  return { ...rest, countMax, unit, shape: { center, ...shape } };
}

/** Parses the positional centre and radius of the `GEORADIUS` commands. */
function readFirst(draft: Draft, args: readonly Buffer[], members: SortedSet, { center }: SearchForm): void {
  // Redis does not validate the radius of `GEORADIUSBYMEMBER` if the key is missing.
  if (center === 'options' || (center === 'member' && members.size === 0)) return;
  if (center === 'position') draft.center = readPosition(args[2], args[3]);
  else readMember(draft, args[2], members);
  readRadius(draft, args.slice(FIRST_OPTION[center] - 2));
}

/** Returns the argument index of the `STORE` or `STOREDIST` key. The last one wins. */
export function storePositionIn(args: readonly Buffer[], form: SearchForm): number | undefined {
  const options = optionsOf(form);
  let position: number | undefined;
  for (let at = FIRST_OPTION[form.center]; at < args.length; at++) {
    const word = keyword(args[at]);
    if (word in STORE_OPTIONS && at + 1 < args.length) position = at + 1;
    at += options[word]?.words ?? 0;
  }
  return position;
}

/** Index of the first option, for each way of giving the centre. */
export const FIRST_OPTION = { options: 2, member: 5, position: 6 };

function readOptions(draft: Draft, args: readonly Buffer[], members: SortedSet, form: SearchForm): void {
  const options = optionsOf(form);
  for (let at = FIRST_OPTION[form.center]; at < args.length; at++) {
    const option = options[keyword(args[at])];
    if (option === undefined || at + option.words >= args.length) fail(SYNTAX_ERROR);
    const outcome = option.read(draft, args.slice(at + 1), members);
    at += option.words + (typeof outcome === 'number' ? outcome : 0);
  }
  if (draft.isStored && draft.shows.size > 0) {
    const what = form.stores === 'always' ? 'GEOSEARCHSTORE' : 'STORE option in GEORADIUS';
    fail(`ERR ${what} is not compatible with WITHDIST, WITHHASH and WITHCOORD options`);
  }
  const name = args[0]?.toString('latin1');
  if (form.center === 'options' && draft.centerBy === undefined) {
    fail(`ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for ${name}`);
  }
  if (form.center === 'options' && draft.size === undefined) {
    fail(`ERR exactly one of BYRADIUS and BYBOX can be specified for ${name}`);
  }
  if (draft.takesAny && draft.countMax === undefined) fail('ERR the ANY argument requires COUNT argument');
}

function readMember(draft: Draft, name: Buffer, members: SortedSet): void {
  draft.center = positionIn(members, name);
  if (draft.center === undefined && members.size > 0) fail('ERR could not decode requested zset member');
}

function isBox(size: Size | undefined): boolean {
  return size !== undefined && size.radius === undefined && size.corners === undefined;
}

function readRadius(draft: Draft, [length, word]: readonly Buffer[]): void {
  const number = parseDouble(length);
  if (number === undefined) fail('ERR need numeric radius');
  if (number < 0) fail('ERR radius cannot be negative');
  const unit = readUnit(word);
  const radius = number * unit;
  draft.size = { radius, halfWidth: radius, halfHeight: radius, unit };
}

/** Returns the number of coordinate arguments consumed. */
function readPolygon(draft: Draft, [first, ...words]: readonly Buffer[]): number {
  const count = integerOf(first, 'ERR invalid number of vertices');
  if (count < 3n || count * 2n > words.length) fail('ERR GEOSEARCH BYPOLYGON must have at least 3 vertices');
  const used = Number(count) * 2;
  const corners: Position[] = [];
  for (let at = 0; at < used; at += 2) {
    const corner = readPosition(words[at], words[at + 1]);
    corners.push(corner);
  }
  const { center, ...size } = polygonOf(corners);
  draft.center = center;
  draft.centerBy = 'polygon';
  draft.size = { ...size, unit: 1 };
  return used;
}

function readBox(draft: Draft, [across, up, word]: readonly Buffer[]): void {
  const [width, height] = [parseDouble(across), parseDouble(up)];
  if (width === undefined) fail('ERR need numeric width');
  if (height === undefined) fail('ERR need numeric height');
  if (width < 0 || height < 0) fail('ERR height or width cannot be negative');
  const unit = readUnit(word);
  draft.size = { halfWidth: (width / 2) * unit, halfHeight: (height / 2) * unit, unit };
}
