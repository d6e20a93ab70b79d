/**
 * Encodes positions as 52-bit geohashes, used as sorted set scores. Longitude and latitude are bisected alternately, 26
 * times each:
 *
 * ```
 *   bit   51   50   49   48  …   1    0
 *         lon  lat  lon  lat …  lon  lat      the first halving is in the highest bit
 * ```
 *
 * Nearby positions usually have close scores. Arithmetic follows Redis's order of operations, so that rounding matches.
 */

/** In degrees. */
export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** A grid cell after bisecting both axes `steps` times. Columns count from the west, rows from the south. */
export interface Cell {
  readonly column: number;
  readonly row: number;
  readonly steps: number;
}

/** The edges of a cell, in degrees. */
export interface Area {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const LONGITUDE_MAX = 180;
/** The latitude limit of the Web Mercator projection. */
export const LATITUDE_MAX = 85.05112878;
const STEPS = 26;
const HALF = 2 ** 32;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';
const TEXT_LENGTH = 11;
const BITS_PER_CHAR = 5;

export function cellOf({ longitude, latitude }: Position, steps: number, latitudeMax = LATITUDE_MAX): Cell {
  const part = (value: number, max: number) => Math.trunc(((value + max) / (max + max)) * 2 ** steps);
  return { column: part(longitude, LONGITUDE_MAX), row: part(latitude, latitudeMax), steps };
}

export function areaOf({ column, row, steps }: Cell): Area {
  const edge = (index: number, max: number) => -max + (index / 2 ** steps) * (max + max);
  return {
    west: edge(column, LONGITUDE_MAX),
    east: edge(column + 1, LONGITUDE_MAX),
    south: edge(row, LATITUDE_MAX),
    north: edge(row + 1, LATITUDE_MAX),
  };
}

/** Returns the cell's score range, with `to` exclusive. */
export function scoresOf({ column, row, steps }: Cell): readonly [from: number, to: number] {
  const unit = 2 ** (2 * (STEPS - steps));
  const [high, low] = interleave(row, column);
  const number = high * HALF + low;
  return [number * unit, (number + 1) * unit];
}

export function scoreOf(position: Position): number {
  return scoresOf(cellOf(position, STEPS))[0];
}

/** Decodes a score to the centre of its cell. Accepts any score, even one that is not a geohash. */
export function positionOf(score: number): Position {
  const [high, low] = halvesOf(score);
  const row = everySecondBit(high) * 2 ** 16 + everySecondBit(low);
  const column = everySecondBit(high >>> 1) * 2 ** 16 + everySecondBit(low >>> 1);
  const { west, east, south, north } = areaOf({ column, row, steps: STEPS });
  return {
    longitude: clamp((west + east) / 2, LONGITUDE_MAX),
    latitude: clamp((south + north) / 2, LATITUDE_MAX),
  };
}

/** Returns the standard geohash string, which uses a latitude range of ±90°. The last character is always 0. */
export function geohashText(position: Position): string {
  const { row, column } = cellOf(position, STEPS, 90);
  const [high, low] = interleave(row, column).map(BigInt) as [bigint, bigint];
  const bits = (high << 32n) | low;
  const letters = Array.from({ length: TEXT_LENGTH - 1 }, (_, index) => {
    const shift = 2 * STEPS - (index + 1) * BITS_PER_CHAR;
    return ALPHABET[Number((bits >> BigInt(shift)) & 31n)];
  });
  return `${letters.join('')}0`;
}

function clamp(value: number, max: number): number {
  return Math.max(-max, Math.min(max, value));
}

/** Casts a score to a 64-bit integer as C does, and returns its 32-bit halves. */
function halvesOf(score: number): readonly [high: number, low: number] {
  if (score >= HALF * HALF) return [0, 0];
  if (score < (-HALF * HALF) / 2) return [HALF / 2, 0];
  const whole = Math.trunc(score);
  return [Math.floor(whole / HALF) >>> 0, whole >>> 0];
}

/** Interleaves the bits of `even` and `odd`. Bit 0 comes from `even`. */
function interleave(even: number, odd: number): readonly [high: number, low: number] {
  const half = (shift: number) => (spread(even >>> shift) | (spread(odd >>> shift) << 1)) >>> 0;
  return [half(16), half(0)];
}

/** Moves the low 16 bits to the even bit positions. */
function spread(bits: number): number {
  let spaced = bits & 0xffff;
  spaced = (spaced | (spaced << 8)) & 0x00ff00ff;
  spaced = (spaced | (spaced << 4)) & 0x0f0f0f0f;
  spaced = (spaced | (spaced << 2)) & 0x33333333;
  return (spaced | (spaced << 1)) & 0x55555555;
}

/** The inverse of `spread`. */
function everySecondBit(bits: number): number {
  let packed = bits & 0x55555555;
  packed = (packed | (packed >>> 1)) & 0x33333333;
  packed = (packed | (packed >>> 2)) & 0x0f0f0f0f;
  packed = (packed | (packed >>> 4)) & 0x00ff00ff;
  return (packed | (packed >>> 8)) & 0xffff;
}
