/**
 * Schemas of the strict-mode queries (`QUERY_KIND.strict`) and of the rows that voters store. They define the binary
 * format (`cluster/bytes/codecs.ts`), so codes and fields are append-only. `rpc.ts` adds the message header.
 */

import { MalformedFields } from '../bytes/byte-fields.js';
import {
  type Codec,
  decode,
  encode,
  FLAG,
  fieldsOf,
  listOf,
  mapOf,
  maybe,
  NO_FIELDS,
  TEXT,
  U8,
  U32,
  U64,
  where,
} from '../bytes/codecs.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import { NODE_ID } from '../ring/node-id-codec.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { addressIn, CLOCK, OBJECT } from '../wire/row-fields.js';
import {
  type EpochConfig,
  nIn,
  type PreparedWrite,
  type PrepareId,
  partitionIn,
  type StrictGroup,
  type Voter,
  type Voters,
} from './epoch-config.js';
import { LISTS_KEPT_MAX } from './limits.js';
import { PREFIXES, type Prefixes } from './rules.js';

export type ByGroup<T> = ReadonlyMap<StrictGroup, T>;

export interface Query<Req, Res> {
  readonly code: number;
  readonly request: Codec<Req>;
  readonly response: Codec<Res>;
}

/** A voter's state for one replication group. */
export interface GroupState {
  /** Undefined if no leader has installed one. */
  readonly config: EpochConfig | undefined;
  /** The group's unresolved prepared writes. */
  readonly open: readonly PrepareId[];
  /** Writes that a leader recently committed on behalf of their coordinators. */
  readonly committed: readonly PrepareId[];
}

/** `prepares` holds the writes that the groups list as open. */
export interface GroupStates {
  readonly groups: ByGroup<GroupState>;
  readonly prepares: readonly PreparedWrite[];
}

/** A voter's persisted state for a group. Here `open` lists only the writes that were installed with the epoch. */
export interface GroupRecord extends GroupState {
  /** The voter rejects requests from lower epochs. */
  readonly promised: number;
}

/** A voter's verdict on a prepare request. Only with `ok` can any group have accepted it. */
export const VERDICT = { ok: 0, otherDatabases: 1, diskFull: 2 } as const;

export interface PrepareResponse {
  readonly verdict: number;
  readonly accepted: readonly StrictGroup[];
  /** Whether a newer epoch has superseded one of the write's epochs. */
  readonly isSuperseded: boolean;
}

/** A prepared write's state at a leader, after the write's epoch has ended. */
export const OUTCOME = { open: 0, committed: 1, absent: 2, forgotten: 3 } as const;

export interface GroupOutcome {
  readonly outcome: number;
  /** The group's current configuration. */
  readonly config: EpochConfig;
}

export interface KeyRequest {
  readonly address: Address;
  /** Fingerprint of the requester's version, or 0 if it has none. */
  readonly fingerprint: number;
}

export interface KeyRead {
  /** The current epoch of the key's group, or 0 if that has ended or the key has an unapplied prepared write. */
  readonly epoch: number;
  /** Undefined if the key is missing or the requester already has this version. */
  readonly object: ObjectBytes | undefined;
}

/** Sent by a leader along with a transaction's locks. `databases` is `Databases.stamp`. */
export interface GrantedConfigs {
  readonly databases: number;
  readonly config: ByGroup<EpochConfig>;
}

export interface RowsToApply {
  /** The prepared write that the rows belong to, or '' if none. */
  readonly prepare: PrepareId;
  /** The requester's transaction to unlock after the merge, or 0 if none. */
  readonly transaction: number;
  readonly rows: readonly FinalRow[];
}

/** A node's progress in a strict-mode transition: its rules id, the steps completed, and what blocks the next step. */
export interface TransitionStatus {
  readonly rules: number;
  readonly steps: number;
  readonly blocker: string;
  /** The strict prefixes in the node's own configuration. */
  readonly configured: Prefixes;
}

/** Length-prefixed and cached, because most groups share a few voter lists and every transaction receives them. */
function votersCodec(): Codec<Voters> {
  const plain = listOf(listOf(fieldsOf<Voter>({ id: NODE_ID, dirId: U64 })));
  const written = new WeakMap<Voters, string>();
  const known = new Map<string, Voters>();
  return {
    write(to, voters) {
      const text = written.get(voters) ?? encode(plain, voters).toString('latin1');
      written.set(voters, text);
      to.text(text);
    },
    read(from) {
      const text = from.text();
      const voters = known.get(text) ?? decode(plain, Buffer.from(text, 'latin1'));
      if (voters.length === 0) throw new MalformedFields('a replication group has no voters');
      if (known.size >= LISTS_KEPT_MAX) known.clear();
      known.set(text, voters);
      return voters;
    },
  };
}

function query<Req, Res>(code: number, request: Codec<Req>, response: Codec<Res>): Query<Req, Res> {
  return { code, request, response };
}

export function queriesOf(partitionCount: number) {
  const exists = (each: StrictGroup): boolean => partitionIn(each) < partitionCount && nIn(each) > 0;
  const group = where(U32 as Codec<StrictGroup>, exists, 'there is no such replication group');
  const [groups, ids] = [listOf(group), listOf(TEXT)];
  const address = addressIn(partitionCount);
  const rows = listOf(fieldsOf<Omit<FinalRow, 'base'>>({ address, object: OBJECT }));
  const config = fieldsOf<EpochConfig>({ epoch: U64, voters: votersCodec() });
  const epochs = mapOf(group, U64);
  const prepare = fieldsOf<PreparedWrite>({ id: TEXT, epochs, rows });
  const state = { config: maybe(config), open: ids, committed: ids };
  const states = fieldsOf<GroupStates>({
    groups: mapOf(group, fieldsOf<GroupState>(state)),
    prepares: listOf(prepare),
  });
  return {
    kept: { prepare, record: fieldsOf<GroupRecord>({ ...state, promised: U64 }) },
    given: fieldsOf<GrantedConfigs>({ databases: U64, config: mapOf(group, config) }),

    /** An empty query, used to learn the peer's directory id from the response header. */
    greet: query(1, NO_FIELDS, NO_FIELDS),
    /** Leader to voter: reject lower epochs from now on. The response has the state of each group that was promised. */
    promise: query(2, fieldsOf<{ epoch: number; groups: readonly StrictGroup[] }>({ epoch: U64, groups }), states),
    /** Leader to voter: install these configurations and prepared writes. The response lists the accepted groups. */
    install: query(3, states, groups),
    vote: query(
      4,
      fieldsOf<{ databases: number; prepare: PreparedWrite }>({ databases: U64, prepare }),
      fieldsOf<PrepareResponse>({ verdict: U8, accepted: groups, isSuperseded: FLAG }),
    ),
    /** Applies committed rows. The response is sent once they are synced. */
    apply: query(5, fieldsOf<RowsToApply>({ prepare: TEXT, transaction: U64, rows }), NO_FIELDS),
    /** Coordinator to voter: majorities have synced these writes' rows, so the prepared writes can be deleted. */
    end: query(6, ids, NO_FIELDS),
    /** Leader to voter: an in-doubt write has been resolved for these groups. */
    close: query(
      7,
      fieldsOf<{ id: PrepareId; isCommitted: boolean; groups: readonly StrictGroup[] }>({
        id: TEXT,
        isCommitted: FLAG,
        groups,
      }),
      NO_FIELDS,
    ),
    /**
     * To a leader: end these epochs and report the write's outcome. The response omits groups where it is not known
     * yet.
     */
    fate: query(
      8,
      fieldsOf<Omit<PreparedWrite, 'rows'>>({ id: TEXT, epochs }),
      mapOf(group, fieldsOf<GroupOutcome>({ outcome: U8, config })),
    ),
    read: query(
      9,
      fieldsOf<{ databases: number; keys: readonly KeyRequest[] }>({
        databases: U64,
        keys: listOf(fieldsOf<KeyRequest>({ address, fingerprint: U32 })),
      }),
      listOf(fieldsOf<KeyRead>({ epoch: U64, object: maybe(OBJECT) })),
    ),
    /** Returns the version vector of all element rows of a key. */
    seen: query(10, address, CLOCK),
    /** To a new voter: copy the data from a majority of the old voters. The response lists the finished groups. */
    copy: query(11, mapOf(group, config), groups),
    turning: query(
      12,
      NO_FIELDS,
      fieldsOf<TransitionStatus>({ rules: U64, steps: U8, blocker: TEXT, configured: PREFIXES }),
    ),
  };
}

export type Queries = ReturnType<typeof queriesOf>;
