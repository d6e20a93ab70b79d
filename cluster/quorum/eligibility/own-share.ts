/** The share that this node announces, and its reasons for having none. Pure. */
import type { ClaimList } from './claims.js';
import { ShareRamp, type ShareScope } from './shares.js';

type Reason = 'resigned' | 'slow' | 'full';

export class OwnShare {
  readonly #reasons = new Set<Reason>();
  /** Set if this node has started under load, or has been slow. */
  #ramp: ShareRamp | undefined;
  /** Set while this node passes partitions on, because it has taken over others (`relief.ts`). */
  #relief: number | undefined;

  /** `hasScopes` returns whether every node understands a share that applies to only some keyspaces. */
  constructor(
    public scope: ShareScope | undefined,
    private readonly hasScopes: () => boolean,
  ) {}

  /** Whether a share would apply to any key. */
  get isAllowed(): boolean {
    return this.scope === undefined || (this.hasScopes() && this.scope.some(({ applies }) => applies));
  }

  get isWithheld(): boolean {
    return this.#reasons.size > 0;
  }

  /** The fields of an announcement. `share` is undefined if it is the full one. */
  get announced(): Pick<ClaimList, 'share' | 'scope'> {
    const reduced = this.isWithheld ? 0 : (this.#ramp?.share ?? this.#relief);
    const share = this.isAllowed ? reduced : undefined;
    return { share, scope: share === undefined ? undefined : this.scope };
  }

  /** Adds or removes a reason for having no share. Returns whether that was a change. */
  withhold(reason: Reason, applies: boolean): boolean {
    if (this.#reasons.has(reason) === applies) return false;
    if (applies) this.#reasons.add(reason);
    else this.#reasons.delete(reason);
    return true;
  }

  /** Sets the share of a node that has no other reason for one. Returns whether the announced share has changed. */
  relieve(share: number | undefined): boolean {
    const before = this.announced.share;
    this.#relief = this.isAllowed ? share : undefined;
    return this.announced.share !== before;
  }

  /** Starts again from no share. Times are monotonic. */
  beginRamp(nowMs: number): void {
    this.#ramp = new ShareRamp(nowMs);
  }

  /** See `ShareRamp.advance`. */
  advance(nowMs: number, isCaughtUp: boolean): boolean {
    return this.#ramp?.advance(nowMs, isCaughtUp) === true;
  }
}
