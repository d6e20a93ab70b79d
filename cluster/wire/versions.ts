/**
 * The versions of the peer protocol. Two nodes speak the highest that both know; `PROTOCOL.md` says what each brings and how one is added.
 */
import type { CollectionType } from '../version/collection.js';

export const VERSION_MIN = 5;
export const VERSION_MAX = 11;

/** The first in which nodes say who leads. */
export const VERSION_OF_LEADS = 10;

/** A node of version 5 closes a link on which it is asked for a database from this one on. */
const DATABASES_OF_VERSION_5 = 16;

/** Whether a node that speaks `version` takes PUT_COMPARED. */
export function comparesPuts(version: number): boolean {
  return version > 5;
}

/** Whether a node that speaks `version` takes PUT_TOGETHER. */
export function putsTogether(version: number): boolean {
  return version > 5;
}

/** Whether a node that speaks `version` can be the lead of a transaction's keys. */
export function takesTransactions(version: number): boolean {
  return version > 5;
}

/** Whether a node that speaks `version` keeps lines of those who wait for something. */
export function knowsWaiting(version: number): boolean {
  return version > 5;
}

/** Whether a node that speaks `version` takes messages for subscribers. */
export function takesMessages(version: number): boolean {
  return version > 5;
}

/** Whether a node that speaks `version` says whether it holds the same versions of several keys. */
export function comparesVersions(version: number): boolean {
  return version > 6;
}

/** Whether a node that speaks `version` knows rows that several elements of such a collection share. */
export function knowsRuns(version: number, type: CollectionType): boolean {
  return version > (type === 'list' ? 7 : 8);
}

/** Whether a node that speaks `version` says who leads, and heeds it. It also takes FORWARD_TOGETHER. */
export function knowsLeads(version: number): boolean {
  return version >= VERSION_OF_LEADS;
}

/** Whether a node that speaks `version` takes collections of the type `array`. Others close the link. */
export function knowsArrays(version: number): boolean {
  return version > 10;
}

/** Whether a node that speaks `version` answers `QUERY_KIND.rows`. */
export function lendsRows(version: number): boolean {
  return version > 10;
}

/** Whether a node that speaks `version` has the stored database, or knows elements. */
export function knowsDatabase(version: number, db: number): boolean {
  return db < DATABASES_OF_VERSION_5 || version > 5;
}
