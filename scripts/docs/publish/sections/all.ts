import type { Section } from '../section.js';
import { APPLICATION_SECTIONS } from './applications.js';
import { DATA_SECTIONS } from './data.js';
import { EXPERIMENT_SECTIONS } from './experiments.js';
import { FEATURE_SECTIONS } from './features.js';
import { LATENCY } from './latency.js';
import { THROUGHPUT_SECTIONS } from './throughput.js';

/** The README's figures come first, in case the run is interrupted. */
export const SECTIONS: readonly Section[] = [
  LATENCY,
  ...THROUGHPUT_SECTIONS,
  ...APPLICATION_SECTIONS,
  ...FEATURE_SECTIONS,
  ...DATA_SECTIONS,
  ...EXPERIMENT_SECTIONS,
];
