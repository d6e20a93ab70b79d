import { APPLICATIONS } from '../../../scripts/bench/apps/applications.js';
import { byMode } from '../../run-mode.js';
import { declareApplicationTests } from './application-lives.js';

await declareApplicationTests(
  APPLICATIONS.filter(({ isExternal }) => isExternal),
  byMode(3000, 5000),
);
