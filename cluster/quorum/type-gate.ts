/**
 * A node that does not know a type refuses its rows, or takes it for another. Keys of a type with a `feature` are
 * therefore created only once every node of every linked site has that feature, and cannot go back.
 */
import type { Failure } from '../failure.js';
import { type CollectionType, rowOf, TYPE_ROWS } from '../types/table.js';
import { FEATURE_VERSIONS, VERSION_MIN } from '../wire/versions.js';

/** A linked site, and the protocol version that it is known to have finalized. */
export interface SiteVersion {
  readonly name: string;
  readonly version: number;
}

/** The first protocol version that knows the type. */
function versionOf(type: CollectionType): number {
  const { feature } = rowOf(type);
  return feature === undefined ? 0 : FEATURE_VERSIONS[feature];
}

/** The lowest supported protocol version that knows every type of `version`. */
export function versionForTypesOf(version: number): number {
  return Math.max(VERSION_MIN, ...TYPE_ROWS.map(({ name }) => versionOf(name)).filter((each) => each <= version));
}

const ALL_TYPES_VERSION = versionForTypesOf(Number.POSITIVE_INFINITY);

export class TypeGate {
  /** `cluster/sites/` keeps this up to date. */
  sites: readonly SiteVersion[] = [];

  constructor(private readonly cluster: { readonly finalizedVersion: number }) {}

  /** The protocol version that this site has finalized. */
  get version(): number {
    return this.cluster.finalizedVersion;
  }

  /** HOT PATH. Whether every node of this site knows every type. */
  get areAllKnown(): boolean {
    return this.version >= ALL_TYPES_VERSION;
  }

  /** HOT PATH. Returns a failure if a node of this site may not know the type. No key has the type then. */
  clusterRefusal(type: CollectionType | undefined): Failure | undefined {
    if (this.areAllKnown || type === undefined || this.version >= versionOf(type)) return undefined;
    return refused(type, 'all nodes are upgraded');
  }

  /** Returns a failure unless a key of the type may be created. */
  refusal(type: CollectionType): Failure | undefined {
    const needed = versionOf(type);
    if (needed === 0) return undefined;
    const earlier = this.sites.find(({ version }) => version < needed);
    return this.clusterRefusal(type) ?? (earlier && refused(type, `site ${earlier.name} reports that it is upgraded`));
  }
}

function refused(type: CollectionType, condition: string): Failure {
  return { code: 'Refused', reason: `keys of the type ${type} cannot be created until ${condition}` };
}
