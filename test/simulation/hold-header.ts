import type { ExecutionContext } from 'ava';
import { Growth } from '../../cluster/collections/growth.js';
import { RENEW_MS } from '../../cluster/executor/limits.js';
import type { Scenario } from './scenario.js';
import { stubMethod } from './stub-method.js';

/** Holds up the next write of a large collection between its rows and its header, until `isHeld` is cleared. */
export function holdHeader(t: ExecutionContext, scenario: Scenario) {
  const { grow } = Growth.prototype;
  const hold = { isStaged: false, isHeld: true };
  stubMethod(t, Growth.prototype, 'grow', async function (this: Growth, ...args) {
    const grown = await grow.apply(this, args);
    if (hold.isStaged) return grown;
    for (hold.isStaged = true; hold.isHeld; await scenario.sleep(RENEW_MS)) Reflect.get(this, 'keepAlive')();
    return grown;
  });
  return hold;
}
