/**
 * Reads what a replica sends after `SYNC`: `REPLCONF ACK <offset>` every second, and newlines while it loads the dump
 * file.
 */

/** An acknowledgement as a RESP array or inline. */
const ACK = /\bACK(?:\r\n\$\d+\r\n| )(\d+)\r?\n/gi;
/** Characters kept between chunks: enough for an acknowledgement that is split across them. */
const TAIL_CHARS = 64;

export class ReplicaInput {
  /** When the replica last sent anything (`performance.now()`). */
  receivedMs = performance.now();
  /** The replication offset that the replica last acknowledged. */
  offset = 0;
  #onAck: () => void = () => undefined;
  /** Resolves at the first acknowledgement, which means that the dump file is loaded. */
  readonly acknowledged = new Promise<void>((resolve) => {
    this.#onAck = resolve;
  });
  #tail = '';

  receive(chunk: Buffer): void {
    this.receivedMs = performance.now();
    const text = this.#tail + chunk.toString('latin1');
    const ack = [...text.matchAll(ACK)].at(-1);
    this.#tail = text.slice(ack === undefined ? 0 : ack.index + ack[0].length).slice(-TAIL_CHARS);
    if (ack === undefined) return;
    this.offset = Number(ack[1]);
    this.#onAck();
  }
}
