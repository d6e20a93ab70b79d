/** Finds the sorted set members within a search area. */

import { distanceBetween, distanceOfLatitudes } from '../../datatypes/geo/distances.js';
import { type Position, positionOf, scoresOf } from '../../datatypes/geo/geohash.js';
import type { Member, SortedSet } from '../../types/sorted-set/sorted-set.js';
import { isInside } from './polygon.js';
import { cellsAround, type Shape } from './search-cells.js';

export interface Search {
  readonly shape: Shape;
  /** Undefined if the request specifies no order. */
  readonly order: 'nearest' | 'farthest' | undefined;
  readonly countMax: number;
  /** `ANY`: stop at the first `countMax` matches. */
  readonly takesAny: boolean;
}

export interface GeoMatch extends Member {
  readonly position: Position;
  /** Distance from the centre in metres. */
  readonly distance: number;
}

export function findMatches(members: SortedSet, search: Search): readonly GeoMatch[] {
  const { shape, countMax, takesAny } = search;
  const found: GeoMatch[] = [];
  const enough = takesAny ? countMax : Number.POSITIVE_INFINITY;
  for (const cell of cellsAround(shape)) {
    const [from, to] = scoresOf(cell);
    for (const { name, score } of members.from(members.countBefore({ score: from, name: '' }))) {
      if (score >= to || found.length >= enough) break;
      const position = positionOf(score);
      const distance = distanceWithin(shape, position);
      if (distance !== undefined) found.push({ name, score, position, distance });
    }
  }
  // `COUNT` without `ANY` implies nearest first.
  const order = search.order ?? (countMax < Number.POSITIVE_INFINITY && !takesAny ? 'nearest' : undefined);
  if (order === 'nearest') found.sort((a, b) => a.distance - b.distance);
  if (order === 'farthest') found.sort((a, b) => b.distance - a.distance);
  return found.slice(0, countMax);
}

/** Returns the distance from the centre, or undefined if the position is outside the shape. */
function distanceWithin(shape: Shape, position: Position): number | undefined {
  const { center, radius, corners, halfWidth, halfHeight } = shape;
  if (corners !== undefined) {
    if (!isInside(corners, position)) return undefined;
  } else if (radius === undefined) {
    const { latitude } = position;
    if (distanceOfLatitudes(latitude, center.latitude) > halfHeight) return undefined;
    if (distanceBetween(position, { longitude: center.longitude, latitude }) > halfWidth) return undefined;
  }
  const distance = distanceBetween(center, position);
  return radius !== undefined && distance > radius ? undefined : distance;
}
