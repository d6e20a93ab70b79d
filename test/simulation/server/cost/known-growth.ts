/** The cases that still cost too much, named as by `labelOf`. The test fails if one of them passes: remove it then. */
import type { DimensionName } from './dimensions.js';

export const KNOWN_GROWTH: Readonly<Partial<Record<DimensionName, string>>> = {};
