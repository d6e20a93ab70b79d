/** The address at which a peer listens. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
}

/** Callbacks for one end of a connection. They are never invoked synchronously from a call into the transport. */
export interface LinkEvents {
  /** The connection is open. For an accepted link, this is called right after `accept`. */
  opened(): void;
  /** Bytes have arrived, in order. `chunk` may be overwritten after this call, so copy what you need later. */
  received(chunk: Buffer): void;
  /** The connection is gone: refused, reset, or closed by either side. Called exactly once, as the last event. */
  closed(reason: string): void;
}

/** One ordered, reliable byte stream between two nodes. */
export interface Link {
  readonly remoteAddress: string;
  /**
   * The time spent resolving the host name so far, if any. Handshake timeouts exclude it, and the transport bounds it.
   */
  readonly lookupUs?: number;
  /**
   * Sends `bytes`. Returns true if the caller may reuse the buffer now, or false if the transport keeps it until it is
   * sent.
   */
  write(bytes: Buffer): boolean;
  /** Bytes passed to `write` that were not sent yet. */
  queuedBytes(): number;
  /** Pause and resume `received` events, to apply backpressure to the sender. */
  pause(): void;
  resume(): void;
  /** Closes the stream at once; `closed` follows with this reason. */
  close(reason: string): void;
}

/** An open listening socket. */
export interface Listener {
  readonly port: number;
  close(): void;
}

/** The network between nodes. */
export interface Transport {
  /** Opens a connection. `events.opened` or `events.closed` tells the result. */
  dial(address: PeerAddress, events: LinkEvents): Link;
  /** Listens for connections. `accept` returns the events for each new link. Rejects if the address can't be used. */
  listen(address: PeerAddress, accept: (link: Link) => LinkEvents): Promise<Listener>;
}
