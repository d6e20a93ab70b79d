/** The entry point of the scan thread. Every node loads it at startup, so it imports as little as possible. */
import { parentPort, workerData } from 'node:worker_threads';
import { bytesOfText } from '../../bytes/short-bytes.js';
import { openHandle } from './rocks-handle.js';
import { RocksReverseScan, RocksScan } from './rocks-scan.js';
import {
  PagePacker,
  type ScanRange,
  type ScanRequest,
  type ScanResponse,
  type ScanWorkerData,
} from './rocks-scan-messages.js';

const { path, tablesMax, lastOpened } = workerData as ScanWorkerData;
const db = openHandle(path, tablesMax);
const packer = new PagePacker();
/** The open scans. One that has failed is replaced by the reason. */
const scans = new Map<number, RocksScan | RocksReverseScan | string>();

parentPort?.on('message', (request: ScanRequest) => {
  if (request.kind === 'open') open(request.id, request.range);
  else if (request.kind === 'read') respond(read(request.id, request.count));
  else if (request.kind === 'close') close(request.id);
  else stop();
});

function open(id: number, { from, to, isReverse }: ScanRange): void {
  try {
    const Scan = isReverse ? RocksReverseScan : RocksScan;
    scans.set(id, new Scan(db, bytesOfText(from), bytesOfText(to)));
  } catch (error) {
    fail(id, error);
  }
  Atomics.store(lastOpened, 0, BigInt(id));
}

function read(id: number, count: number): ScanResponse {
  const scan = scans.get(id) ?? 'the scan is closed';
  if (typeof scan === 'string') return { error: scan };
  try {
    const page = packer.pack(scan, count);
    if (page.isLast) close(id);
    return page;
  } catch (error) {
    return { error: fail(id, error) };
  }
}

function respond(response: ScanResponse): void {
  parentPort?.postMessage(response, 'rows' in response ? [response.rows] : []);
}

function fail(id: number, error: unknown): string {
  const reason = error instanceof Error ? error.message : String(error);
  close(id);
  scans.set(id, reason);
  return reason;
}

function close(id: number): void {
  const scan = scans.get(id);
  scans.delete(id);
  if (typeof scan === 'object') scan.close();
}

function stop(): void {
  db.close();
  parentPort?.close();
}
