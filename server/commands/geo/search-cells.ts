/** Selects the geohash cells that a search must scan. */
import { areaAround } from '../../datatypes/geo/distances.js';
import { type Area, areaOf, type Cell, cellOf, type Position } from '../../datatypes/geo/geohash.js';

/** The search area, in metres: a circle, a box, or a polygon with its bounding box. */
export interface Shape {
  readonly center: Position;
  readonly radius?: number;
  readonly corners?: readonly Position[];
  readonly halfWidth: number;
  readonly halfHeight: number;
}

/** Approximately half the length of the equator, in metres. */
const HALF_EQUATOR = 20037726.37;
const STEPS_MAX = 26;

/** The centre cell and its neighbours in Redis's order, as [east, north] offsets. */
const NEIGHBOURS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** Returns the cells that cover the shape, in scan order. */
export function cellsAround(shape: Shape): readonly Cell[] {
  const { center, halfHeight, halfWidth } = shape;
  const searched = areaAround(center, halfHeight, halfWidth);
  const radius = shape.radius ?? Math.sqrt(halfWidth * halfWidth + halfHeight * halfHeight);
  const guess = stepsFor(radius, center.latitude);
  const steps = guess > 1 && !isCovered(searched, cellOf(center, guess)) ? guess - 1 : guess;
  const middle = cellOf(center, steps);
  const { west, east, south, north } = areaOf(middle);
  const cells = NEIGHBOURS.filter(([column, row]) => {
    if (steps < 2) return true;
    const isBeyond =
      (row < 0 && south < searched.south) ||
      (row > 0 && north > searched.north) ||
      (column < 0 && west < searched.west) ||
      (column > 0 && east > searched.east);
    return !isBeyond;
  }).map(([column, row]) => neighbour(middle, column, row));
  // Drop duplicates: with very large cells, opposite neighbours can be the same cell.
  return cells.filter((cell, index) => index < 2 || !isSame(cell, cells[index - 1]));
}

/**
 * Estimates the geohash precision at which a cell and its neighbours cover the radius. Cells are narrower near the
 * poles.
 */
function stepsFor(radius: number, latitude: number): number {
  if (radius === 0) return STEPS_MAX;
  let steps = -1;
  for (let reach = radius; reach < HALF_EQUATOR; reach *= 2) steps++;
  if (Math.abs(latitude) > 66) steps--;
  if (Math.abs(latitude) > 80) steps--;
  return Math.max(1, Math.min(STEPS_MAX, steps));
}

function isCovered(searched: Area, middle: Cell): boolean {
  return !(
    areaOf(neighbour(middle, 0, 1)).north < searched.north ||
    areaOf(neighbour(middle, 0, -1)).south > searched.south ||
    areaOf(neighbour(middle, 1, 0)).east < searched.east ||
    areaOf(neighbour(middle, -1, 0)).west > searched.west
  );
}

/** Columns and rows wrap around. */
function neighbour({ column, row, steps }: Cell, columns: number, rows: number): Cell {
  const count = 2 ** steps;
  return {
    column: columns === 0 ? column : (column + columns + count) % count,
    row: rows === 0 ? row : (row + rows + count) % count,
    steps,
  };
}

function isSame(a: Cell, b: Cell | undefined): boolean {
  return a.column === b?.column && a.row === b.row;
}
