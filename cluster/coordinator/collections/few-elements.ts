/** A large collection with only those elements that some requests look at (`named-elements.ts`, `scans-by-name.ts`). It is not kept. */
import type { Summary } from '../../census/tally.js';
import type { Failure } from '../../failure.js';
import type { CommandRequest, KeyHeld, OpenKey, OpenWith, ScanAsked } from '../../ports/commands.js';
import type { Address } from '../../ring/address.js';
import type { Coordination } from '../coordination.js';
import { agreed, hide } from './agreed.js';
import type { Agreement } from './agreement.js';
import { ElementExpiries } from './element-expiries.js';
import { NAMED_MAX, SAMPLE_ROWS, SCANNED_WHOLE_MAX } from './limits.js';
import { isSoonRead, readNamed, readSample } from './named-elements.js';
import { NO_HEAD, type OpenCollection, type OpenCollections, UNLIKE_ANY, unused } from './open-collections.js';
import { TOO_MANY } from './opening.js';
import { ScansByName } from './scans-by-name.js';

export class FewElements {
  readonly #node: Coordination;
  readonly #open: OpenCollections;
  readonly #agreement: Agreement;
  readonly #scans: ScansByName;
  /** What requests have used last, by the name of the address. */
  readonly #named = new Map<string, Pick<OpenCollection, 'headAtMs'>>();

  constructor(node: Coordination, open: OpenCollections, agreement: Agreement) {
    this.#node = node;
    this.#open = open;
    this.#agreement = agreement;
    this.#scans = new ScansByName(node);
  }

  /**
   * The collection for requests that look at few of its elements: only with these, and not kept. Undefined: it is open already, or has to be opened.
   * `onlyReads`: nothing is written unless they do. Only for whoever has the key's turn.
   */
  async named(
    address: Address,
    held: KeyHeld,
    requests: readonly CommandRequest[],
    onlyReads = false,
  ): Promise<OpenCollection | Failure | undefined> {
    const { openWith, replica } = this.#node;
    const known = replica.elements.knownSummary(address);
    if (openWith?.namesIn === undefined) return undefined;
    if (requests.length > 0 && requests.every((request) => openWith.takesSample?.(request))) {
      return this.#sampled(address, held, openWith);
    }
    if (known !== undefined && isSoonRead(this.#node, known)) return undefined;
    const names = new Set<string>();
    const scans: ScanAsked[] = [];
    let areCounted = false;
    for (const request of requests) {
      const scan = known !== undefined && known.count <= SCANNED_WHOLE_MAX ? undefined : openWith.scanIn?.(request);
      if (scan !== undefined && this.#scans.takes(address, scan)) {
        scans.push(scan);
        areCounted = true;
        continue;
      }
      const some = openWith.takesSample?.(request) ? await this.#firstNames(address) : openWith.namesIn(request);
      if (some === undefined) return undefined;
      if (some.length === 0) areCounted = true;
      for (const name of some) names.add(name);
    }
    if (known === undefined && onlyReads && requests.every((request) => openWith.onlyLooks?.(request))) {
      const uncounted = await this.#uncounted(address, held, openWith, [...names]);
      if (uncounted !== undefined) return uncounted;
    }
    if (this.#open.has(address) && (await this.#isSameEverywhere(address, held))) return undefined;
    const open = await this.#withNamed(address, held, openWith, names, areCounted, scans);
    return open === 'all' ? undefined : open;
  }

  /** After a start nobody knows how many elements there are. Requests that only look at some do not wait for that. */
  async #uncounted(
    address: Address,
    held: KeyHeld,
    openWith: OpenWith,
    names: readonly string[],
  ): Promise<OpenCollection | undefined> {
    const rows = names.map((name) => address.element(name));
    if (!(await this.#agreement.ofRows(address, rows))) return undefined;
    const named = await readNamed(this.#node, address, held, undefined, names);
    if (typeof named !== 'object' || 'code' in named) return undefined;
    return this.#openNamed(address, openWith({ ...held, ...named }), UNLIKE_ANY);
  }

  /** With some of its elements, for requests that only read. Undefined: it is open, or has so few that it should be. */
  async #sampled(address: Address, held: KeyHeld, openWith: OpenWith): Promise<OpenCollection | Failure | undefined> {
    if (this.#open.has(address) && (await this.#isSameEverywhere(address, held))) return undefined;
    const open = await agreed(this.#node, this.#agreement, address, held, async (own) => {
      const sample = await readSample(this.#node, address, held, own);
      return sample === 'all' ? sample : this.#openNamed(address, openWith({ ...held, ...sample }), own);
    });
    return open === 'all' || ('key' in open && open.key.isMissing) ? undefined : open;
  }

  /** Undefined: the store fails. Whoever opens the collection will say so. */
  #firstNames(address: Address): Promise<string[] | undefined> {
    return this.#node.replica.elements.read(address, { most: SAMPLE_ROWS, isShown: true }).then(
      (rows) => rows.map(({ name }) => name),
      () => undefined,
    );
  }

  /** Whether what is open here is what R replicas have, as long as nobody has been away. */
  async #isSameEverywhere(address: Address, held: KeyHeld): Promise<boolean> {
    hide(this.#node, address, held);
    const own = this.#node.replica.elements.knownSummary(address);
    return own !== undefined && (await this.#agreement.ofAll(address, own, false)) === undefined;
  }

  /** As `named`, for a collection that is too large to be opened. Requests that look at other elements are refused. */
  async part(address: Address, held: KeyHeld, requests: readonly CommandRequest[]): Promise<OpenCollection | Failure> {
    const { openWith } = this.#node;
    const names = new Set(requests.flatMap((request) => openWith?.namesIn?.(request) ?? []));
    const open = openWith && (await this.#withNamed(address, held, openWith, names, true));
    if (open === undefined || open === 'all') return TOO_MANY;
    if (!('code' in open)) open.key.room = 'part';
    return open;
  }

  #withNamed(
    address: Address,
    held: KeyHeld,
    openWith: OpenWith,
    names: ReadonlySet<string>,
    areCounted: boolean,
    scans: readonly ScanAsked[] = [],
  ): Promise<OpenCollection | Failure | 'all'> {
    // Others may have far more than this node, if it has been away. Who does not count them need not wait for that.
    const rows = areCounted ? undefined : Array.from(names, (name) => address.element(name));
    const use = async (own: Summary): Promise<OpenCollection | Failure | 'all' | undefined> => {
      const scanned = await this.#scans.read(address, scans);
      if (scanned === undefined) return 'all';
      const named = await readNamed(this.#node, address, held, own, [...new Set([...names, ...scanned.names])]);
      if (named === undefined || named === 'all') return named;
      return 'code' in named
        ? named
        : this.#openNamed(address, openWith({ ...held, ...named, scans: scanned.steps }), own);
    };
    return agreed(this.#node, this.#agreement, address, held, use, rows);
  }

  #openNamed(address: Address, key: OpenKey, summary: Summary): OpenCollection {
    const { name } = address;
    const before = this.#named.get(name);
    if (this.#named.size >= NAMED_MAX) this.#named.clear();
    const headAtMs = before?.headAtMs ?? 0;
    const filled = { key, runs: undefined, opening: undefined, expiries: new ElementExpiries() };
    const open: OpenCollection = { ...filled, ...unused(address, summary), head: NO_HEAD, headAtMs };
    this.#named.set(name, open);
    return open;
  }
}
