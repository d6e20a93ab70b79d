import test from 'ava';
import type { Failure } from '../../../../../cluster/failure.js';
import type { WalkStep } from '../../../../../cluster/services/scan/keyspace-walk.js';
import { decodeScanQuery, encodeScanQuery, encodeScanResponse } from '../../../../../cluster/services/scan/page.js';
import { FIRST_POSITION, type ScanPosition } from '../../../../../cluster/services/scan/scan-position.js';
import { quorumClasses } from '../../../../../cluster/services/scan/scan-quorum.js';
import { runWave } from '../../../../../cluster/services/scan/scan-wave.js';
import { actorNamed, objectWith } from '../../../scripted-node.js';
import { ScriptedScan } from './scripted-scan.js';

const A = { actor: actorNamed('a'), counter: 2000, value: 'a' };
const B = { actor: actorNamed('b'), counter: 1000, value: 'b' };
const QUERY = { db: 0, rows: 10, positions: [FIRST_POSITION], findsSiblings: true };

/** Returns the keys that must be read, when this node holds `same` and `split` and its peer answers with `respond`. */
async function candidates(respond: (scan: ScriptedScan) => Promise<void>): Promise<string[] | Failure> {
  const scan = await ScriptedScan.open({ nodes: 2 });
  for (const key of ['same', 'split']) scan.scripted.hold(key, objectWith(A));
  const wave = runWave(scan.node, scan.responder, quorumClasses(scan.node.keyspaces), QUERY);
  await respond(scan);
  const [page] = await scan.settled(wave);
  return 'code' in page ? page : page.keys.flatMap(({ key, isCertain }) => (isCertain ? [] : key)).sort();
}

test('a search for siblings reads a key whose replicas hold different writes, and no other', async (t) => {
  t.deepEqual(decodeScanQuery(encodeScanQuery(QUERY), 1), QUERY);
  const other = await ScriptedScan.open({ nodes: 2 });
  other.scripted.hold('same', objectWith(A));
  other.scripted.hold('split', objectWith(B));
  const response = encodeScanResponse(await other.settled(other.responder.pages(QUERY)), QUERY);
  t.deepEqual(await candidates(async ({ scripted }) => scripted.peer(0).queries[0].reply(response)), ['split']);
});

test('a search for siblings takes bounded steps, and ignores deleted and expired values', async (t) => {
  const scan = await ScriptedScan.open({ nodes: 1, memoryBytesMax: 10_000_000 });
  for (let at = 0; at < 5000; at++) scan.scripted.hold(`k${at}`, objectWith(A));
  scan.scripted.hold('both', objectWith(A, B));
  scan.scripted.hold('expired', objectWith(A, { ...B, expiryMs: 1 }));
  scan.scripted.hold('deleted', objectWith(A, { ...B, value: '', tombstone: true }));
  const pages: (readonly string[])[] = [];
  for (let position: ScanPosition | undefined = FIRST_POSITION; position !== undefined;) {
    const step: WalkStep | Failure = await scan.settled(scan.walk.step({ db: 0, findsSiblings: true }, position, 10));
    if ('code' in step) throw new Error(step.code);
    pages.push(step.keys);
    position = step.next;
  }
  t.deepEqual(pages.flat(), ['both']);
  t.true(pages.length >= 4, `${pages.length} steps`);
});
