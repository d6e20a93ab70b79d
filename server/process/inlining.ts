import { setFlagsFromString } from 'node:v8';
import type { Membership } from '../../cluster/membership/membership.js';

/**
 * Makes V8 inline less than its default of 920 bytes per function once the node has a peer. A failure or a join takes
 * requests down new paths, which makes V8 discard hundreds of functions. With less inlining, V8 recompiles them sooner,
 * but they run about 5 % slower.
 */
export function limitInliningInCluster(
  membership: Pick<Membership, 'nodes' | 'onChange'>,
  setFlags = setFlagsFromString,
): void {
  let isLimited = false;
  const check = (): void => {
    if (isLimited || membership.nodes().length <= 1) return;
    isLimited = true;
    setFlags('--max-inlined-bytecode-size-cumulative=350');
  };
  check();
  membership.onChange(check);
}
