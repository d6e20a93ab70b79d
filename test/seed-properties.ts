/** Loaded by ava before each test file, so that every property test uses the seed of the run. */
import * as fc from 'fast-check';
import { SEED } from './run-mode.js';

fc.configureGlobal({ seed: SEED });
