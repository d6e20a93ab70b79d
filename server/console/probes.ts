/** `/healthz` and `/readyz`. They need no login, so their texts name no address, key or user. */
import type { ServerResponse } from 'node:http';
import type { Unready } from '../../cluster/services/readiness.js';

export type ReadinessCheck = () => Unready | undefined;

export function sendLiveness(response: ServerResponse): void {
  sendLine(response, 200, 'ok: the process is running');
}

export function sendReadiness(response: ServerResponse, unready: Unready | undefined): void {
  if (unready === undefined) sendLine(response, 200, 'ready: this node can serve reads and writes');
  else sendLine(response, 503, `${unready.state}: ${unready.reason}`);
}

function sendLine(response: ServerResponse, status: number, line: string): void {
  response.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'cache-control': 'no-store',
    connection: 'close',
  });
  response.end(`${line}\n`);
}
