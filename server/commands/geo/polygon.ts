/** Polygon geometry. Edges are straight lines in the longitude-latitude plane. */
import { halfSizeOf } from '../../datatypes/geo/distances.js';
import type { Position } from '../../datatypes/geo/geohash.js';
import type { Shape } from './search-cells.js';

const RADIANS = Math.PI / 180;

/** Builds the search shape: the vertices, their spherical centroid and a bounding box around it. */
export function polygonOf(corners: readonly Position[]): Shape {
  const center = centroidOf(corners);
  const extent = (of: (corner: Position) => number): number =>
    corners.reduce((max, corner) => Math.max(max, Math.abs(of(corner) - of(center))), 0);
  const sizes = halfSizeOf(
    center,
    extent(({ longitude }) => longitude),
    extent(({ latitude }) => latitude),
  );
  return { center, ...sizes, corners };
}

function centroidOf(corners: readonly Position[]): Position {
  let [x, y, z] = [0, 0, 0];
  for (const { longitude, latitude } of corners) {
    const [east, north] = [longitude * RADIANS, latitude * RADIANS];
    x += Math.cos(north) * Math.cos(east);
    y += Math.cos(north) * Math.sin(east);
    z += Math.sin(north);
  }
  return { longitude: Math.atan2(y, x) / RADIANS, latitude: Math.atan2(z, Math.hypot(x, y)) / RADIANS };
}

/** Ray casting: a point is inside if an eastward ray from it crosses an odd number of edges. */
export function isInside(corners: readonly Position[], { longitude, latitude }: Position): boolean {
  let isOdd = false;
  let before = corners.at(-1);
  for (const corner of corners) {
    if (before !== undefined && corner.latitude > latitude !== before.latitude > latitude) {
      const share = (latitude - corner.latitude) / (before.latitude - corner.latitude);
      if (longitude < corner.longitude + share * (before.longitude - corner.longitude)) isOdd = !isOdd;
    }
    before = corner;
  }
  return isOdd;
}
