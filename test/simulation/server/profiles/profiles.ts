import { simulateOnce } from './exactly-once.js';
import { simulateGrowth } from './growth.js';
import { simulateLeaders } from './leader-events.js';
import { simulateCollections, simulateTransactions } from './repeated-faults.js';

/** By their names in `npm run simulate -- --only`. */
export const PROFILES = {
  leads: simulateLeaders,
  once: simulateOnce,
  transactions: simulateTransactions,
  collections: simulateCollections,
  growth: simulateGrowth,
};
