import net from 'node:net';
import type { ReplySlot } from '../../../../../server/net/connection/reply-queue.js';

export function pong(slot: ReplySlot): void {
  slot.out.simple('PONG');
  slot.complete();
}

export async function ping(host: string, port: number): Promise<string> {
  const socket = net.connect({ host, port });
  socket.end('PING\r\n');
  const chunks: Buffer[] = [];
  for await (const chunk of socket) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}
