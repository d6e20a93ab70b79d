/**
 * How long a value and a frame may be at present. Releases before protocol 17 have a lower default for
 * `value-max-len`, and shorter frames. Their limits apply while such a node is in the cluster or at a linked site.
 */

import type { SiteId } from './versioning/actor.js';
import { EARLIER_KEY_AND_NAME_BYTES_MAX, earlierFrameBytesMax, frameBytesMax } from './wire/limits.js';

/** A merge may combine siblings accepted by several nodes, and the result must still fit in a frame. */
const OBJECTS_PER_FRAME = 4;

export interface Sizes {
  /** The longest value that clients may write. */
  readonly valueBytesMax: number;
  /** A put is rejected if it would leave several siblings whose total size exceeds this. */
  readonly objectBytesMax: number;
  /** The longest frame that may be sent. */
  readonly frameBytesMax: number;
  /** Limits a key together with a member or field name. Undefined if a name may be as long as a value. */
  readonly keyAndNameBytesMax?: number | undefined;
}

export class SizeLimits implements Sizes {
  /** The linked sites that are known to have the earlier limits. */
  readonly earlierSites = new Set<SiteId>();
  readonly current: Sizes;
  readonly earlier: Sizes;

  constructor(
    options: { readonly valueBytesMax: number; readonly earlierValueBytesMax?: number },
    /** Whether all nodes of this cluster have the current limits. */
    readonly isUpgraded: () => boolean,
  ) {
    const { valueBytesMax, earlierValueBytesMax = valueBytesMax } = options;
    this.current = sizesOf(valueBytesMax, frameBytesMax(valueBytesMax));
    this.earlier = {
      ...sizesOf(earlierValueBytesMax, earlierFrameBytesMax(earlierValueBytesMax)),
      keyAndNameBytesMax: EARLIER_KEY_AND_NAME_BYTES_MAX,
    };
  }

  get valueBytesMax(): number {
    return this.#everywhere.valueBytesMax;
  }

  get objectBytesMax(): number {
    return this.#everywhere.objectBytesMax;
  }

  get keyAndNameBytesMax(): number | undefined {
    return this.#everywhere.keyAndNameBytesMax;
  }

  /** Other sites do not matter here, because data that is already stored must stay readable. */
  get frameBytesMax(): number {
    return (this.isUpgraded() ? this.current : this.earlier).frameBytesMax;
  }

  get #everywhere(): Sizes {
    return this.earlierSites.size === 0 && this.isUpgraded() ? this.current : this.earlier;
  }
}

function sizesOf(valueBytesMax: number, frameBytes: number): Sizes {
  return { valueBytesMax, objectBytesMax: frameBytes / OBJECTS_PER_FRAME, frameBytesMax: frameBytes };
}
