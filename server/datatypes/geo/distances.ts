/** Distances in metres on a spherical Earth. */
import type { Area, Position } from './geohash.js';

const EARTH_RADIUS = 6372797.560856;
const RADIANS = Math.PI / 180;

/** The haversine formula. */
export function distanceBetween(a: Position, b: Position): number {
  const byLongitude = Math.sin((b.longitude * RADIANS - a.longitude * RADIANS) / 2);
  if (byLongitude === 0) return distanceOfLatitudes(a.latitude, b.latitude);
  const [from, to] = [a.latitude * RADIANS, b.latitude * RADIANS];
  const byLatitude = Math.sin((to - from) / 2);
  const chord = byLatitude * byLatitude + Math.cos(from) * Math.cos(to) * byLongitude * byLongitude;
  return 2 * EARTH_RADIUS * Math.asin(Math.sqrt(chord));
}

export function distanceOfLatitudes(a: number, b: number): number {
  return EARTH_RADIUS * Math.abs(b * RADIANS - a * RADIANS);
}

/** Converts half-extents in degrees to metres. The inverse of `areaAround`. */
export function halfSizeOf(
  { latitude }: Position,
  across: number,
  up: number,
): { readonly halfWidth: number; readonly halfHeight: number } {
  const farthest = Math.abs(latitude) + up;
  return {
    halfWidth: across * RADIANS * EARTH_RADIUS * Math.cos(farthest * RADIANS),
    halfHeight: up * RADIANS * EARTH_RADIUS,
  };
}

/**
 * Returns the bounding box that extends `height` and `width` metres to each side of a position. The width is measured
 * at the edge nearer the pole.
 */
export function areaAround({ longitude, latitude }: Position, height: number, width: number): Area {
  const north = latitude + height / EARTH_RADIUS / RADIANS;
  const south = latitude - height / EARTH_RADIUS / RADIANS;
  const side = width / EARTH_RADIUS / Math.cos((latitude < 0 ? south : north) * RADIANS) / RADIANS;
  return { west: longitude - side, east: longitude + side, south, north };
}
