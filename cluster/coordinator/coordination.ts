import type { Databases } from '../databases/databases.js';
import type { OpenWith } from '../ports/commands.js';
import type { ReadDependencies, WriteDependencies } from '../quorum/dependencies.js';
import type { Lateness } from '../wire/forward-stamp.js';
import type { AsksLeads } from './asking/asks-leads.js';
import type { Remains } from './collections/remains.js';
import type { KeyLines } from './leading/key-lines.js';
import type { KnowsLeads } from './leading/knows-leads.js';
import type { RunsTurns } from './leading/runs-turns.js';
import type { GathersUnread } from './leading/writes-unread.js';
import type { StrictKeys } from './strict-keys.js';
import type { RunsOperations } from './transaction/joint-operation.js';
import type { GivesKeys } from './transaction/taken.js';

/** Times and identity for operations that nodes forward to each other. */
export interface Forwarding {
  /** A random number of this process. */
  readonly process: number;
  /** How long after it was sent an operation may still begin at another node. */
  readonly withinMs: number;
  readonly lateness: Lateness;
}

/** What every operation of a coordinator needs. There is one for each node. */
export interface Coordination extends ReadDependencies, WriteDependencies {
  readonly databases: Pick<Databases, 'stored' | 'unswept'>;
  readonly keyLines: KeyLines;
  readonly leads: KnowsLeads;
  readonly road: AsksLeads;
  readonly unread: GathersUnread;
  readonly takenKeys: GivesKeys;
  readonly transactions: RunsOperations;
  readonly strict: StrictKeys;
  readonly forwarding: Forwarding;
  /** The longest value that a client may write. The same on all nodes. */
  readonly valueBytesMax: number;
  /** Opens keys for the server's commands. Undefined: none can run. */
  readonly openWith?: OpenWith | undefined;
  /** A collection with more elements gets a row for each. */
  readonly smallElementsMax: number;
  /** How many elements of large collections fit in memory while they are open. */
  readonly openElementsMax: number;
  readonly turns: RunsTurns;
  readonly remains: Remains;
}
