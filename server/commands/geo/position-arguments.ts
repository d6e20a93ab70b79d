/** Parses coordinates and distance units. */

import { LATITUDE_MAX, LONGITUDE_MAX, type Position } from '../../datatypes/geo/geohash.js';
import { NOT_A_FLOAT, parseDouble } from '../../datatypes/parse-double.js';
import { fixedText } from '../../protocol/resp/number-text.js';
import { keyword } from '../arguments/words.js';
import { fail } from '../command-error.js';

/** Metres per unit. */
const UNITS: Readonly<Record<string, number>> = { M: 1, KM: 1000, FT: 0.3048, MI: 1609.34 };

/** Parses a unit and returns its length in metres. */
export function readUnit(word: Buffer): number {
  return UNITS[keyword(word)] ?? fail('ERR unsupported unit provided. please use M, KM, FT, MI');
}

export function readPosition(east: Buffer, north: Buffer): Position {
  const [longitude, latitude] = [parseDouble(east), parseDouble(north)];
  if (longitude === undefined || latitude === undefined) fail(NOT_A_FLOAT);
  if (Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX) return { longitude, latitude };
  fail(`ERR invalid longitude,latitude pair ${fixedText(longitude, 6)},${fixedText(latitude, 6)}`);
}
