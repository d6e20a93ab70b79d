/**
 * The versions of the peer protocol. Two nodes speak the highest that both know; `PROTOCOL.md` describes how to add one.
 */

export const VERSION_MIN = 11;
/** Version 12 has the same messages as 11, and enables disk format 9. */
export const VERSION_FORMAT_9 = 12;
/** Version 13 adds checked batches, receipts, forwarded scripts and prefix claims. */
export const VERSION_BATCHES = 13;
/** Version 14 adds the queries and rows of linked sites, and enables disk format 10. */
export const VERSION_SITES = 14;
/** Version 15 commits every batch with a record, and enables disk format 11. */
export const VERSION_RECORDS = 15;
/** Version 16 makes the keys of a healthy cluster linearizable. */
export const VERSION_MAX = 16;

/** Version 15 also adds the query for the connections of a node. */
export const VERSION_CLIENT_LIST = 15;

/** The reason for refusing a peer whose highest version is below `VERSION_MIN`. */
export function unsupportedVersion(version: number): string {
  return `peer protocol ${version} is not supported: upgrade every node to release 0.3.0 (protocol 11) first`;
}
