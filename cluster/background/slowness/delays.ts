/**
 * What a node has waited for in one window, and how that compares with its peers. Pure.
 *
 * ```
 *   QUERY_KIND.delays   no body
 *   response            slow u8 | cpu, link, read, write, sync: each 0, or 1 | µs u64
 * ```
 */
import { FLAG, fieldsOf, maybe, U64, type ValueOf } from '../../bytes/codecs.js';
import { SLOW } from './limits.js';

const US = maybe(U64);
const DELAYS = fieldsOf({ cpu: US, link: US, read: US, write: US, sync: US });
export const DELAY_REPORT = fieldsOf({ isSlow: FLAG, delays: DELAYS });

/** In µs. A delay is undefined if it was not measured. */
export type Delays = ValueOf<typeof DELAYS>;
export type DelayReport = ValueOf<typeof DELAY_REPORT>;
export type SlowCause = 'cpu' | 'network' | 'disk';

export const NO_DELAYS: Delays = {
  cpu: undefined,
  link: undefined,
  read: undefined,
  write: undefined,
  sync: undefined,
};

/** The CPU comes first, because a lack of it also lengthens the other delays. */
const CAUSES: readonly (readonly [keyof Delays, SlowCause])[] = [
  ['cpu', 'cpu'],
  ['link', 'network'],
  ['read', 'disk'],
  ['write', 'disk'],
  ['sync', 'disk'],
];

export function hasDelayAbove(delays: Delays, marginUs: number): boolean {
  return CAUSES.some(([kind]) => (delays[kind] ?? 0) > marginUs);
}

/** Returns the resource for which this node waits much longer than most of its peers, if there is one. */
export function outlierOf(own: Delays, peers: readonly Delays[], marginUs: number): SlowCause | undefined {
  const isOutlier = (kind: keyof Delays): boolean => {
    const measured = peers.flatMap((delays) => delays[kind] ?? []);
    // Any operation completes only once the event loop runs.
    const ownUs = (own[kind] ?? 0) - (kind === 'cpu' ? 0 : SLOW.timesPeers * (own.cpu ?? 0));
    return 2 * measured.filter((us) => ownUs > SLOW.timesPeers * us + marginUs).length > measured.length;
  };
  return CAUSES.find(([kind]) => isOutlier(kind))?.[1];
}

/** Of an even number of values, returns the lower of the two in the middle. */
export function lowerMedian(values: readonly number[]): number | undefined {
  return values.toSorted((a, b) => a - b).at((values.length - 1) >> 1);
}
