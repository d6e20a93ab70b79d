/** A sample of each background message and saved row, with the code that writes and reads it. */
import { PULL_SCANNED_MAX } from '../../../../cluster/background/limits.js';
import { decodeLoad, encodeLoad } from '../../../../cluster/background/node-load.js';
import { tryDecode } from '../../../../cluster/bytes/byte-fields.js';
import { PortRegistry } from '../../../../cluster/membership/client-ports.js';
import * as clocks from '../../../../cluster/membership/clocks/clock-message.js';
import type { Member } from '../../../../cluster/membership/membership.js';
import type { StoreWrite } from '../../../../cluster/ports/store.js';
import { queryOrRelay, serveOnBehalf, serveRelay } from '../../../../cluster/quorum/eligibility/relay.js';
import { pullPage, servePull } from '../../../../cluster/repair/pull.js';
import { decodeReapRequest, encodeReapRequest } from '../../../../cluster/repair/tombstones/reap-request.js';
import * as databases from '../../../../cluster/replicated-config/databases/database-message.js';
import { Address, DB_COUNT } from '../../../../cluster/ring/address.js';
import type { NodeId } from '../../../../cluster/ring/ring.js';
import type { Partition } from '../../../../cluster/ring/slots.js';
import { readList, writeList } from '../../../../cluster/services/preloading/saved-collections.js';
import { countKeys, keyCountHandler } from '../../../../cluster/services/scan/key-count.js';
import { decodeShutdownState, encodeShutdownState } from '../../../../cluster/storage/counts/shutdown-state.js';
import type { ActorId } from '../../../../cluster/versioning/actor.js';
import type { Peer, QueryHandler } from '../../../../cluster/wire/peer.js';
import { Queries, type QueryResponder } from '../../../../cluster/wire/queries.js';
import { KEY, OBJECT } from '../wire/golden.js';

interface Sample {
  write(): Buffer | Promise<Buffer>;
  /** Returns or resolves to what the receiver understands, or undefined if it rejects the bytes. */
  read(bytes: Buffer): unknown;
  readonly value: unknown;
}

const NODE = 'a1'.repeat(20) as NodeId;
const ORIGIN = 'b2'.repeat(20) as NodeId;
const PARTITION = 258 as Partition;
const ADDRESS = new Address(PARTITION, 3, KEY);
const CURSOR = { db: 3, key: KEY };
const US = 1_700_000_000_000_000;

/** A stub for a dependency of which the code uses only these members. */
const partial = <T>(members: object): T => members as T;

function sample<T>(value: T, write: (value: T) => Buffer | Promise<Buffer>, read: Sample['read']): Sample {
  return { value, write: () => write(value), read };
}

function peerThat(respond: (query: Buffer) => Buffer): Peer {
  const query = (handler: QueryHandler, body: Buffer) => handler.forwardReplied(peer, respond(body));
  const peer: Peer = partial({ id: NODE, reachable: () => true, query });
  return peer;
}

/** The query that `send` sends, without its kind. Empty if it sends none. */
function queryOf(send: (peer: Peer) => unknown): Buffer {
  let sent: Buffer = Buffer.alloc(0);
  send(
    peerThat((query) => {
      sent = query.subarray(1);
      return Buffer.alloc(0);
    }),
  );
  return sent;
}

function responseOf(serve: QueryResponder, body: Buffer): Promise<Buffer> {
  return new Promise((resolve) => serve(ORIGIN, body, resolve));
}

/** Returns a `read` that resolves to the arguments with which the responder calls `spy`. */
function spyOn(responder: (spy: (...args: unknown[]) => void) => QueryResponder): Sample['read'] {
  return async (body) => {
    let seen: unknown;
    await responseOf(
      responder((...args) => {
        seen = args;
      }),
      body,
    );
    return seen;
  };
}

const TIME = { us: US, leaps: [{ from: 5, to: US - 1 }] };
const CLOCK = { nowUs: () => US, leaps: TIME.leaps };
const perDb = (of: (db: number) => number): number[] => Array.from({ length: DB_COUNT }, (_, db) => of(db));
const state = { watermarks: perDb((db) => db + 1), order: { stamp: US, node: NODE, stored: perDb((db) => db ^ 1) } };

const clockAt = (counter: number) => new Map([['0102030405060001' as ActorId, counter]]);
const COUNT = {
  owner: ADDRESS,
  flushedUpTo: US,
  all: { count: 1, sum: 2, extra: 3 },
  visible: { count: 4, sum: 5, extra: 6 },
  hidden: clockAt(7),
  clock: clockAt(8),
  oldest: clockAt(9),
  first: 'a\xff',
  last: 'z',
  reach: 1.5,
  oldestInRuns: clockAt(10),
  irregular: ['row'],
  rowBytes: 11,
};
const PLAIN_COUNT = { ...COUNT, visible: undefined, first: undefined, oldest: new Map(), irregular: [] };

const portRegistry = (plain: number, tls: number) => new PortRegistry(partial({ id: ORIGIN }), { plain, tls });

async function readPorts(bytes: Buffer): Promise<unknown> {
  const registry = portRegistry(0, 1);
  await registry.fetchPorts(peerThat(() => bytes));
  const ports = registry.portsOf(partial<Member>({ id: NODE, port: -1 }));
  return ports.tls === -1 ? undefined : ports;
}

function countAt(peer: Peer): Promise<number | undefined> {
  const placement = { targets: [{ peer }] };
  const node = { keyspaces: { ns: [3] }, routes: { partitionCount: 10, placement: () => placement } };
  return new Promise((resolve) =>
    countKeys(partial(node), 3, (count, missing) => resolve(missing ? undefined : count)),
  );
}

function countResponder(live: (...args: unknown[]) => unknown): QueryResponder {
  return keyCountHandler(partial({ afterHeldWrites: (then: () => void) => then(), counts: { live } }));
}

/** Serves one row, and then `skipped` rows of another replication factor. */
function pullResponder(skipped: number, spy?: (...args: unknown[]) => void): QueryResponder {
  const record = Buffer.concat([OBJECT, Buffer.from('trailer')]);
  const other = { address: new Address(PARTITION, 4, 'other'), record };
  let cursor: unknown;
  const scanPartition = (_partition: Partition, visit: (rows: object[]) => void, after: unknown) => {
    cursor = after;
    visit([{ address: ADDRESS, record }, ...new Array(skipped).fill(other)]);
  };
  const keyspaces = { ofRow: (address: Address) => ({ n: address === ADDRESS ? 5 : 1 }) };
  const replica = { serves: () => true, scans: { scanPartition } };
  return servePull(partial(replica), partial(keyspaces), 512, (_to, { partition, n }) => spy?.(partition, cursor, n));
}

const pullRequest = () => queryOf((peer) => pullPage(peer, PARTITION, CURSOR, 5));
const readPage = (bytes: Buffer) =>
  pullPage(
    peerThat(() => bytes),
    PARTITION,
    undefined,
  );
const rows = [{ address: ADDRESS, object: OBJECT }];

const relayRequest = () => queryOf((peer) => queryOrRelay({ via: () => peer }, peer, 7, Buffer.from('body')));

function relay(request: Buffer): Buffer {
  return queryOf((peer) => responseOf(serveRelay({ get: (id) => (id === NODE ? peer : undefined) }), request));
}

export const SAMPLES: Readonly<Record<string, Sample>> = {
  load: sample({ isBusy: true, pressure: 1.25, isMinuteOnTarget: false }, encodeLoad, decodeLoad),
  'client ports': sample(
    { plain: 6379, tls: 6380 },
    ({ plain, tls }) => responseOf(portRegistry(plain, tls).respond, Buffer.alloc(0)),
    readPorts,
  ),
  'clock request': sample(TIME, () => clocks.encodeTime(partial(CLOCK)), clocks.decodeTime),
  'clock response': sample(
    { wallUs: 9000, ...TIME },
    () => clocks.encodeClocks(9, partial(CLOCK)),
    clocks.decodeClocks,
  ),
  'database request': sample({ when: 1, state }, databases.encodeDatabaseRequest, databases.decodeDatabaseRequest),
  'database response': sample({ verdict: 2, counter: US, state }, databases.encodeResponse, databases.decodeResponse),
  'database row': sample({ state, swept: perDb((db) => db) }, databases.encodeRow, databases.decodeRow),
  'reap request': sample(
    { round: 2, partition: PARTITION, candidates: [{ address: ADDRESS, fingerprint: 0xfedcba98 }] },
    encodeReapRequest,
    (bytes) => tryDecode(() => decodeReapRequest(bytes)),
  ),
  'key count request': sample([3, [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]], () => queryOf(countAt), spyOn(countResponder)),
  'key count response': sample(
    US,
    (count) =>
      responseOf(
        countResponder(() => count),
        Buffer.of(0),
      ),
    (bytes) => countAt(peerThat(() => bytes)),
  ),
  'pull request': sample(
    [PARTITION, CURSOR, 5],
    pullRequest,
    spyOn((spy) => pullResponder(0, spy)),
  ),
  'last pulled page': sample({ rows, next: undefined }, () => responseOf(pullResponder(0), pullRequest()), readPage),
  'filtered pulled page': sample(
    { rows, next: { db: 4, key: 'other' } },
    () => responseOf(pullResponder(PULL_SCANNED_MAX), pullRequest()),
    readPage,
  ),
  'relay request': sample(`${ORIGIN}07626f6479`, relayRequest, (bytes) => relay(bytes).toString('hex') || undefined),
  'relayed query': sample(
    [ORIGIN, Buffer.from('body')],
    () => relay(relayRequest()),
    spyOn((spy) => {
      const queries = new Queries();
      queries.on(7, (from, body, respond) => {
        spy(from, body);
        respond(body);
      });
      return serveOnBehalf(queries);
    }),
  ),
  'saved collections': sample(
    [0, 1].map((index) => ({
      address: ADDRESS,
      header: Buffer.of(9),
      summary: { count: 5, sum: 6 },
      pieces: 7,
      index,
    })),
    (all) =>
      new Promise((resolve) => {
        void writeList(partial({ write: ([row]: StoreWrite[]) => resolve(row.value as Buffer) }), all);
      }),
    async (row) => {
      const get = (_key: Buffer, done: (error: undefined, value: Buffer) => void) => done(undefined, row);
      const all = await readList(partial({ get }));
      return all.length === 0 ? undefined : all;
    },
  ),
  'shutdown state': sample(
    { collections: [COUNT, PLAIN_COUNT], trees: Buffer.from('trees') },
    ({ trees }) => encodeShutdownState({ collections: [COUNT, { ...PLAIN_COUNT, oldest: clockAt(0) }], trees }),
    (bytes) => tryDecode(() => decodeShutdownState(bytes)),
  ),
};
