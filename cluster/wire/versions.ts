/**
 * The versions of the peer protocol. Two nodes speak the highest that both know; `PROTOCOL.md` describes how to add one.
 */

export const VERSION_MIN = 11;
export const VERSION_MAX = 11;

/** The reason for refusing a peer whose highest version is below `VERSION_MIN`. */
export function unsupportedVersion(version: number): string {
  return `peer protocol ${version} is not supported: upgrade every node to release adab4175 (protocol 11) first`;
}
