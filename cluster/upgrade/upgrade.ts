/**
 * Tracks which releases may open this data directory and which may connect to this node. Uses three u16 metadata rows:
 *
 * - `format`: the store layout (see `../storage/disk/layout.ts`). Releases that do not support it refuse to open the
 *   directory.
 * - `spoken`: the peer protocol version of the last finalized upgrade. Lower versions are refused. A new directory has
 *   none until the node knows whether its cluster is new too.
 * - `histories`: present once the node writes format 11, which no peer or linked site may be too old for.
 */
import type { PeerSet } from '../membership/peers.js';
import type { Log } from '../ports/log.js';
import { type Store, StoreError } from '../ports/store.js';
import { DISK_FORMAT, DISK_FORMAT_MIN, STORAGE_KIND, storageKey } from '../storage/disk/layout.js';
import { readRow, writeRows } from '../storage/disk/store-calls.js';
import type { Peer } from '../wire/peer.js';
import { isLinked, queryPeer } from '../wire/peer-calls.js';
import { QUERY_KIND, type QueryResponder } from '../wire/queries.js';
import { FEATURE_VERSIONS, type Feature, type Features, VERSION_MAX, VERSION_MIN } from '../wire/versions.js';

const FORMAT_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'format');
const FINALIZED_VERSION_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'spoken');
const HISTORIES_KEY = storageKey(STORAGE_KIND.meta, 0, 0, 'histories');
/** The finalized version of a node that has a new directory, and has met only such nodes. */
const NEW = 0;

export class Upgrade implements Features {
  readonly #store: Store;
  readonly #log: Log;
  readonly #versionMax: number;
  #finalizedVersion: number;
  #isCurrent: boolean;
  #peers: PeerSet | undefined;

  private constructor(store: Store, log: Log, finalizedVersion: number, versionMax: number, isCurrent: boolean) {
    this.#store = store;
    this.#log = log;
    this.#finalizedVersion = finalizedVersion;
    this.#versionMax = Math.max(versionMax, this.versionMin);
    this.#isCurrent = isCurrent;
  }

  /**
   * Call before reading anything else from the store. `versionMax` caps the peer protocol version. Rejects with
   * `StoreError` if the store fails or the directory needs a different release.
   */
  static async open(store: Store, log: Log, versionMax: number): Promise<Upgrade> {
    const rows = await Promise.all(
      [FORMAT_KEY, FINALIZED_VERSION_KEY, HISTORIES_KEY].map((key) => readRow(store, key)),
    );
    const [format, spoken = NEW, histories] = rows.map((row) => row?.readUInt16LE(0));
    const error = compatibilityError(format ?? DISK_FORMAT, spoken);
    if (error !== undefined) throw new StoreError(error);
    // Write the format before any other row, so that an older release cannot misread the data.
    if (format === undefined) await writeRows(store, [{ key: FORMAT_KEY, value: u16(DISK_FORMAT) }], false);
    const isCurrent = histories !== undefined;
    const finalized = format === undefined || isCurrent ? spoken : Math.max(spoken, VERSION_MIN);
    const upgrade = new Upgrade(store, log, finalized, versionMax, isCurrent);
    const fields = { asked: versionMax, spoken: upgrade.#versionMax };
    if (versionMax < upgrade.versionMin) {
      const effect =
        spoken === VERSION_MAX
          ? 'has no effect: that version is no longer spoken, and the option does not keep a downgrade to it possible'
          : 'is too low: this node speaks the lowest supported version, and its upgrade does not end until the option is removed';
      log.warn(fields, `protocol-version-max ${effect}`);
    } else if (versionMax < VERSION_MAX) {
      log.warn(
        fields,
        'protocol-version-max prevents the cluster upgrade from being finalized: remove it once all nodes are upgraded',
      );
    }
    return upgrade;
  }

  /** The lowest version of the peer protocol that this node speaks now. */
  get versionMin(): number {
    return Math.max(this.#finalizedVersion, VERSION_MIN);
  }

  /** 0 until the node knows whether its cluster is new. */
  get finalizedVersion(): number {
    return this.#finalizedVersion;
  }

  has(feature: Feature): boolean {
    return this.#finalizedVersion >= FEATURE_VERSIONS[feature];
  }

  /** Whether this node speaks a version with the feature. */
  offers(feature: Feature): boolean {
    return this.#versionMax >= FEATURE_VERSIONS[feature];
  }

  /** Whether the cluster has the feature, or will have it if it turns out to be new. */
  mayHave(feature: Feature): boolean {
    return this.has(feature) || (this.#finalizedVersion === NEW && this.offers(feature));
  }

  /**
   * Call before any record is written. If the directory is empty, or its cluster had not finished its upgrade to
   * release 1.1.0, this marks it as finished, unless `checkPeers` rejects.
   */
  async makeCurrent(checkPeers: (isNew: boolean) => Promise<void>): Promise<void> {
    if (this.#isCurrent) return;
    const isNew = this.#finalizedVersion === NEW;
    await checkPeers(isNew);
    const rows = [
      { key: FORMAT_KEY, value: u16(DISK_FORMAT) },
      ...(isNew ? [] : [{ key: FINALIZED_VERSION_KEY, value: u16(this.#finalizedVersion) }]),
      { key: HISTORIES_KEY, value: u16(1) },
    ];
    await writeRows(this.#store, rows, !isNew);
    this.#isCurrent = true;
  }

  /**
   * Finalizes the highest version that all other nodes use, once they are reachable or one has finalized it. A new
   * cluster needs only a majority, because a founder that has yet to start has no earlier release to go back to.
   */
  watch(peers: PeerSet): void {
    this.#peers = peers;
    const newPeers = new Set<Peer>();
    const check = (): void => {
      if (this.#finalizedVersion === this.#versionMax) return;
      const all = [...peers.values()];
      const reachable = all.filter((peer) => peer.reachable());
      const founders = reachable.filter((peer) => newPeers.has(peer)).length + 1;
      const isFounded = this.#finalizedVersion === NEW && 2 * founders > all.length + 1;
      if (reachable.length === all.length || (isFounded && founders > reachable.length))
        this.#finalize(Math.min(this.#versionMax, ...reachable.map((peer) => peer.version() ?? VERSION_MIN)));
      // A new or restored node gets the messages of the new version even while another node is down.
      const finalizedByPeer = Math.max(...all.map((peer) => peer.versionMin() ?? 0));
      if (finalizedByPeer > VERSION_MIN) this.#finalize(finalizedByPeer);
    };
    const ask = async (peer: Peer): Promise<void> => {
      while (this.#finalizedVersion === NEW && peer.reachable()) {
        const response = await queryPeer(peer, QUERY_KIND.finalizedVersion, Buffer.alloc(0));
        if (response === 'timeout') continue;
        if (typeof response === 'string') return;
        const version = response.length < 2 ? VERSION_MIN : response.readUInt16LE(0);
        if (version === NEW) newPeers.add(peer);
        else this.#finalize(Math.min(version, this.#versionMax));
        return check();
      }
    };
    peers.onAdded((peer) =>
      peer.onReachableChange(() => {
        check();
        void ask(peer);
      }),
    );
    peers.onRemoved(check);
    check();
  }

  /** Serves `QUERY_KIND.finalizedVersion`. A request that is not empty has the version that its sender has finalized. */
  readonly answer: QueryResponder = (_from, body, respond) => {
    if (body.length >= 2) this.#finalize(Math.min(body.readUInt16LE(0), this.#versionMax));
    respond(u16(this.#finalizedVersion));
  };

  #finalize(version: number): void {
    if (version <= this.#finalizedVersion) return;
    // A peer that cannot reach all nodes would otherwise store rows of a new type in a directory that an earlier
    // release still opens.
    if (this.#finalizedVersion !== NEW && version >= FEATURE_VERSIONS.extendedTypes)
      for (const peer of this.#peers?.values() ?? [])
        if (isLinked(peer)) void queryPeer(peer, QUERY_KIND.finalizedVersion, u16(version));
    this.#finalizedVersion = version;
    this.#store.write([{ key: FINALIZED_VERSION_KEY, value: u16(version) }], true, (error) => {
      if (error !== undefined) this.#log.warn({ reason: error.message }, 'could not persist the finalized upgrade');
    });
    if (version === VERSION_MAX)
      this.#log.info({ version }, 'all nodes speak the latest version: older ones are refused from now on');
  }
}

/** Returns the reason this release cannot open the directory, or undefined if it can. */
function compatibilityError(format: number, spoken: number): string | undefined {
  const reads = `the data directory has format ${format}, and this version reads ${DISK_FORMAT_MIN} to ${DISK_FORMAT}`;
  if (format < DISK_FORMAT_MIN) return `${reads}: start it once with release 0.1.0, which converts it to format 7`;
  if (format > DISK_FORMAT) return `${reads}: start the newer version that wrote it`;
  if (spoken <= VERSION_MAX) return undefined;
  return `the data directory belongs to a cluster that speaks version ${spoken} of the peer protocol, and this version supports up to ${VERSION_MAX}: start the newer one`;
}

function u16(value: number): Buffer {
  const bytes = Buffer.alloc(2);
  bytes.writeUInt16LE(value);
  return bytes;
}
