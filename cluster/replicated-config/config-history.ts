/**
 * What the cluster remembers about the definitions of its users (README.md). The history is a replicated map. Facts
 * without a value are stored as deletions, so `DELETIONS_MAX` limits their number. Pure.
 */
import { createHash } from 'node:crypto';
import type { NodeId } from '../ring/ring.js';
import { type ConfigState, type EntryVersion, hasText, stampIn } from './config-state.js';

/** Undefined if the user does not exist. */
export type Definition = Buffer | undefined;

const DIGEST_BYTES = 16;
const MAJORITY = 'm';

/** The names of the history's entries. They are part of the disk format. */
export const FACT = {
  /** The configurations that the cluster had when the history began are recorded. */
  begun: 'b',
  /** The definition was replicated, or configured when the history began. */
  seen: (name: string, text: Definition): string => `s${digestOf(name, text).toString('base64url')}`,
  /** The definition was replicated with this stamp, while a node had it in its configuration. */
  confirmed: (name: string, text: Definition): string => `c${digestOf(name, text).toString('base64url')}`,
  /** The user's definition with this stamp came from configurations, not from a command. */
  rolledOut: (name: string): string => `r${name}`,
  /** The value is the digest of the definition that a majority last had in its configuration. */
  majority: (name: string): string => `${MAJORITY}${name}`,
} as const;

export function digestOf(name: string, text: Definition): Buffer {
  const hash = createHash('sha256').update(JSON.stringify([name, text?.toString('latin1')]));
  return hash.digest().subarray(0, DIGEST_BYTES);
}

/** Returns the users that a majority has or once had in its configuration. */
export function configuredNames(history: ConfigState): string[] {
  return [...history.versions.keys()].filter((key) => key.startsWith(MAJORITY)).map((key) => key.slice(1));
}

/** Returns the facts about the replicated definitions that the history lacks. */
export function newFacts(own: ConfigState, shared: ConfigState, history: ConfigState, node: NodeId): ConfigState {
  const versions = new Map<string, EntryVersion>();
  const add = (fact: string, name: string): void => {
    const stamp = stampIn(shared, name);
    if (stamp > stampIn(history, fact))
      versions.set(fact, { stamp, node: shared.versions.get(name)?.node ?? node, text: undefined });
  };
  for (const [name, { text }] of shared.versions) if (text !== undefined) add(FACT.seen(name, text), name);
  for (const [name, { text }] of own.versions) if (hasText(shared, name, text)) add(FACT.confirmed(name, text), name);
  return { flushedUpTo: 0, versions };
}
