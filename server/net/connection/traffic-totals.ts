/** Totals over all clients since startup, except `queuedBytes` and `outstanding`, which are gauges. */
export class TrafficTotals {
  connectionsAccepted = 0;
  connectionsRefused = 0;
  bytesIn = 0;
  bytesOut = 0;
  /** Numbers of socket reads and writes. */
  reads = 0;
  writes = 0;
  queryBufferCloses = 0;
  outputBufferCloses = 0;
  /** Reply bytes not yet accepted by the kernel, as of each client's last flush. */
  queuedBytes = 0;
  /** Number of commands awaiting a reply. */
  outstanding = 0;

  /** Resets the totals (`CONFIG RESETSTAT`). */
  reset(): void {
    this.connectionsAccepted = 0;
    this.connectionsRefused = 0;
    this.bytesIn = 0;
    this.bytesOut = 0;
    this.reads = 0;
    this.writes = 0;
    this.queryBufferCloses = 0;
    this.outputBufferCloses = 0;
  }
}
