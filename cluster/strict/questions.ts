/**
 * What nodes ask each other about strict keys (`QUERY_KIND.strict`), and the rows that voters keep. The bytes follow from these tables
 * (`cluster/bytes/codecs.ts`), so codes and fields are append-only. `calls.ts` has what stands before them.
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
  NODE_ID,
  TEXT,
  U8,
  U32,
  U64,
  where,
} from '../bytes/codecs.js';
import type { FinalRow } from '../quorum/write-all.js';
import type { Address } from '../ring/address.js';
import type { ObjectBytes } from '../versioning/codec.js';
import { addressIn, CLOCK, OBJECT } from '../wire/row-fields.js';
import { LISTS_KEPT_MAX } from './limits.js';
import { PREFIXES, type Prefixes } from './rules.js';
import {
  nIn,
  partitionIn,
  type StrictPlace,
  type Terms,
  type Vote,
  type VoteId,
  type Voter,
  type Voters,
} from './terms.js';

export type ByPlace<T> = ReadonlyMap<StrictPlace, T>;

export interface Question<Asked, Answer> {
  readonly code: number;
  readonly asked: Codec<Asked>;
  readonly answer: Codec<Answer>;
}

/** What a voter has of a place. */
export interface PlaceState {
  /** Undefined: no lead has installed any. */
  readonly terms: Terms | undefined;
  /** The votes that count for the place. */
  readonly open: readonly VoteId[];
  /** Votes that a lead has committed lately, in place of their own node. */
  readonly committed: readonly VoteId[];
}

/** `votes`: those that the places name as open. */
export interface PlaceStates {
  readonly places: ByPlace<PlaceState>;
  readonly votes: readonly Vote[];
}

/** What a voter keeps of a place. `open` has only the votes that came with the terms. */
export interface PlaceRecord extends PlaceState {
  /** It takes nothing of a lower epoch. */
  readonly promised: number;
}

/** What a voter says to a vote. Only if it is `heard`, places count. */
export const VERDICT = { heard: 0, otherDatabases: 1, noRoom: 2 } as const;

export interface Voted {
  readonly verdict: number;
  readonly taken: readonly StrictPlace[];
  /** Whether one of the epochs is over. */
  readonly isOver: boolean;
}

/** What a lead knows of a vote, once its epoch is over. */
export const FATE = { open: 0, committed: 1, absent: 2, forgotten: 3 } as const;

export interface PlaceFate {
  readonly fate: number;
  /** Those of now. */
  readonly terms: Terms;
}

export interface KeyAsked {
  readonly address: Address;
  /** Of what the asker holds; 0: nothing. */
  readonly fingerprint: number;
}

export interface KeyRead {
  /** That of the key's place. 0: it is over, or a vote on the key is open. */
  readonly epoch: number;
  /** Undefined: it is what the asker holds, or nothing. */
  readonly object: ObjectBytes | undefined;
}

/** What a lead gives a transaction with its keys. `databases`: `Databases.stamp`. */
export interface GivenTerms {
  readonly databases: number;
  readonly terms: ByPlace<Terms>;
}

export interface RowsToApply {
  /** The vote that has them. '': none. */
  readonly vote: VoteId;
  /** The transaction of the asking node whose keys are free then. 0: none. */
  readonly transaction: number;
  readonly rows: readonly FinalRow[];
}

/** How far a node is with the rules that it knows: the steps that are done, and what hinders the next one. */
export interface TurningTold {
  readonly rules: number;
  readonly steps: number;
  readonly hindrance: string;
  /** The strict prefixes of its own configuration. */
  readonly configured: Prefixes;
}

/** Behind their length. Most places share a few lists, and each transaction is told them. */
function votersCodec(): Codec<Voters> {
  const plain = listOf(listOf(fieldsOf<Voter>({ id: NODE_ID, folder: U64 })));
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
      if (voters.length === 0) throw new MalformedFields('a place has no voters');
      if (known.size >= LISTS_KEPT_MAX) known.clear();
      known.set(text, voters);
      return voters;
    },
  };
}

function question<Asked, Answer>(code: number, asked: Codec<Asked>, answer: Codec<Answer>): Question<Asked, Answer> {
  return { code, asked, answer };
}

export function questionsOf(partitionCount: number) {
  const exists = (each: StrictPlace): boolean => partitionIn(each) < partitionCount && nIn(each) > 0;
  const place = where(U32 as Codec<StrictPlace>, exists, 'there is no such place');
  const [places, ids] = [listOf(place), listOf(TEXT)];
  const address = addressIn(partitionCount);
  const rows = listOf(fieldsOf<FinalRow>({ address, object: OBJECT }));
  const terms = fieldsOf<Terms>({ epoch: U64, voters: votersCodec() });
  const epochs = mapOf(place, U64);
  const vote = fieldsOf<Vote>({ id: TEXT, epochs, rows });
  const state = { terms: maybe(terms), open: ids, committed: ids };
  const states = fieldsOf<PlaceStates>({ places: mapOf(place, fieldsOf<PlaceState>(state)), votes: listOf(vote) });
  return {
    kept: { vote, record: fieldsOf<PlaceRecord>({ ...state, promised: U64 }) },
    given: fieldsOf<GivenTerms>({ databases: U64, terms: mapOf(place, terms) }),

    /** Asks nothing. The answer tells the folder. */
    greet: question(1, NO_FIELDS, NO_FIELDS),
    /** From a lead: take nothing of a lower epoch. The answer has the places for which that is promised. */
    promise: question(2, fieldsOf<{ epoch: number; places: readonly StrictPlace[] }>({ epoch: U64, places }), states),
    /** From a lead: these are the terms, and all open votes. The answer has the places that were taken. */
    install: question(3, states, places),
    vote: question(
      4,
      fieldsOf<{ databases: number; vote: Vote }>({ databases: U64, vote }),
      fieldsOf<Voted>({ verdict: U8, taken: places, isOver: FLAG }),
    ),
    /** Rows that are decided. Answered when they are synced. */
    apply: question(5, fieldsOf<RowsToApply>({ vote: TEXT, transaction: U64, rows }), NO_FIELDS),
    /** From their own node: majorities have synced the rows of these votes. */
    end: question(6, ids, NO_FIELDS),
    /** From a lead: a vote has ended, for these places. */
    close: question(
      7,
      fieldsOf<{ id: VoteId; isCommitted: boolean; places: readonly StrictPlace[] }>({
        id: TEXT,
        isCommitted: FLAG,
        places,
      }),
      NO_FIELDS,
    ),
    /** To a lead: end these epochs, and say what became of the vote. The answer lacks the places of which it can't say yet. */
    fate: question(
      8,
      fieldsOf<Omit<Vote, 'rows'>>({ id: TEXT, epochs }),
      mapOf(place, fieldsOf<PlaceFate>({ fate: U8, terms })),
    ),
    read: question(
      9,
      fieldsOf<{ databases: number; keys: readonly KeyAsked[] }>({
        databases: U64,
        keys: listOf(fieldsOf<KeyAsked>({ address, fingerprint: U32 })),
      }),
      listOf(fieldsOf<KeyRead>({ epoch: U64, object: maybe(OBJECT) })),
    ),
    /** The writes of all rows under a key. */
    seen: question(10, address, CLOCK),
    /** To a new voter: copy from a majority of the old list. The answer has the places for which that is done. */
    copy: question(11, mapOf(place, terms), places),
    turning: question(
      12,
      NO_FIELDS,
      fieldsOf<TurningTold>({ rules: U64, steps: U8, hindrance: TEXT, configured: PREFIXES }),
    ),
  };
}

export type Questions = ReturnType<typeof questionsOf>;
