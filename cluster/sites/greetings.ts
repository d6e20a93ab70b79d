/** Checks the identity and settings of another site, and merges its site table, token, flushes and clock. */

import { createHash } from 'node:crypto';
import { decodeTime, encodeTime } from '../membership/clocks/clock-message.js';
import type { Databases } from '../replicated-config/databases/databases.js';
import type { SiteId } from '../versioning/actor.js';
import type { Greeting } from './calls.js';
import { LinkError } from './rpc.js';
import { areSameSettings } from './settings.js';
import type { SiteNode } from './site-node.js';
import type { SiteState } from './site-state.js';

export class Greetings {
  readonly #digests = new Map<SiteId, { readonly state: SiteState; readonly stamp: number; readonly digest: string }>();

  constructor(
    private readonly node: Pick<SiteNode, 'hybridClock' | 'registry'>,
    private readonly databases: Pick<Databases, 'adopt' | 'current' | 'stamp'>,
    private readonly currentSettings: () => string,
  ) {}

  /** The settings that must be equal at all sites. */
  get settings(): string {
    return this.currentSettings();
  }

  greetingFor(to: SiteId): Greeting {
    const { hybridClock, registry } = this.node;
    const { id: from, table, homes } = registry.state;
    return {
      from,
      to,
      table,
      homes,
      token: registry.tokenFor(to),
      settings: this.settings,
      databases: this.databases.current,
      time: encodeTime(hybridClock),
    };
  }

  /** Equal at both ends of a link if greeting each other would change nothing. */
  digestFor(site: SiteId): string {
    const [{ state }, { stamp }] = [this.node.registry, this.databases];
    const cached = this.#digests.get(site);
    if (cached?.state === state && cached.stamp === stamp) return cached.digest;
    const digest = this.#digest(site);
    this.#digests.set(site, { state, stamp, digest });
    return digest;
  }

  #digest(site: SiteId): string {
    const { registry } = this.node;
    const entries = Array.from(registry.state.table, ([id, { version, isRemoved }]) => `${id} ${version} ${isRemoved}`);
    for (const [prefix, home] of registry.state.homes)
      entries.push(`${prefix} ${home.term} ${home.site} ${home.isActive}`);
    return createHash('sha256')
      .update(`${entries.sort()} ${registry.tokenFor(site).current} ${this.databases.stamp}`)
      .digest('base64');
  }

  refusal({ from, to, token, settings }: Greeting): string | undefined {
    const { registry } = this.node;
    if (to !== registry.state.id || !registry.links.has(from))
      return 'the sites are not linked with each other: remove a site that has lost its data with --lost';
    const own = registry.tokenFor(from);
    if (token.current !== own.current && token.current !== own.previous && token.previous !== own.current)
      return 'the link tokens differ: one of the sites is a copy, or was restored from a backup';
    return areSameSettings(settings, this.settings)
      ? undefined
      : `the settings differ: ${settings}, and ${this.settings}`;
  }

  /** Takes effect at once, and resolves when the changes are stored. Rejects with `LinkError`. */
  async accept({ from, token, table, homes, databases, time }: Greeting): Promise<void> {
    this.followClock(time);
    const [failure] = await Promise.all([
      this.databases.adopt(databases),
      this.node.registry.update({ table, homes, tokens: new Map([[from, token]]) }),
    ]);
    if (failure !== undefined) throw new LinkError('a node could not store a flush or swap');
  }

  /** A time that is behind may merely have been delayed, so it must not be recorded as a leap. */
  followClock(bytes: Buffer): void {
    const { hybridClock } = this.node;
    const time = decodeTime(bytes);
    if (time !== undefined && time.us > hybridClock.nowUs()) hybridClock.follow(time.us, time.leaps);
  }
}
