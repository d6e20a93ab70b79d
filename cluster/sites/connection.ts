/**
 * HOT PATH. One connection between two sites. Both ends send a nonce. The dialler then proves that it knows a secret,
 * and the listener does so in return and introduces itself. After that, calls flow both ways.
 */

import { createHmac, timingSafeEqual } from 'node:crypto';
import { FieldWriter, tryDecode } from '../bytes/byte-fields.js';
import { decode, encode, fieldsOf, listOf, maybe, rawOf, U8, UTF8, type ValueOf } from '../bytes/codecs.js';
import type { Link, LinkEvents } from '../ports/transport.js';
import type { World } from '../ports/world.js';
import type { SiteId } from '../versioning/actor.js';
import { FRAME_HEADER_BYTES, FrameDecoder, type FrameHandler } from '../wire/frames.js';
import { NONCE_BYTES } from '../wire/handshake.js';
import { CLOSING_TEXT_BYTES_MAX, HANDSHAKE_FRAME_BYTES_MAX } from '../wire/limits.js';
import { CALL_TIMEOUT_MS, SILENCE_MS } from './limits.js';
import { LinkError } from './rpc.js';
import type { SiteOptions } from './site-node.js';
import { LINK_ADDRESSES } from './site-state.js';

const FRAME = { hello: 1, proof: 2, request: 3, response: 4, ping: 5, closing: 6 } as const;
/** Includes the version of the link protocol. */
const MAGIC = Buffer.from('CTWLINK1');
/** The listener's site name, and the addresses that it advertises. */
const INTRODUCTION = fieldsOf({ name: UTF8, addresses: LINK_ADDRESSES });
const PROOF = fieldsOf({ hmacs: listOf(rawOf(32), U8), introduction: maybe(INTRODUCTION) });
const NOT_A_LINK_PORT = 'the other end is not a link port';
const WRONG_SECRET = 'the sites have different link secrets';
const NEEDS_TLS = 'TLS: the other end requires it; set the tls-link- options';
/** Transports start the reason for a TLS failure this way. A reset can also be a load balancer that has no backend. */
const TLS_REFUSAL = /^TLS: (?!.*ECONNRESET)/;
const TLS_ALERT = 21;
/** Above this size, a second write costs less than a copy. */
const COPIED_BYTES_MAX = 32 * 1024;
const EMPTY = Buffer.alloc(0);

export interface LinkEndpoint {
  readonly world: Pick<World, 'clock' | 'random'>;
  readonly options: Pick<SiteOptions, 'address' | 'name' | 'secrets'>;
  readonly frameBytesMax: number;
  handle(request: Buffer, from: SiteConnection): Promise<Buffer>;
}

interface PendingCall {
  readonly startedUs: number;
  resolve(response: Buffer): void;
  reject(error: LinkError): void;
}

export class SiteConnection implements LinkEvents, FrameHandler {
  /** Set once the other site's greeting is accepted. */
  site: SiteId | undefined;
  /**
   * Set while the greeting and its checks are in flight. The other end's calls can arrive before they end, and must
   * wait.
   */
  greeted: Promise<unknown> | undefined;
  isAuthenticated = false;
  /** Set at the dialler by the handshake. */
  listener: ValueOf<typeof INTRODUCTION> | undefined;
  /** Why the connection is closed. */
  error: LinkError | undefined;
  /** Resolves when the handshake has succeeded or failed. */
  readonly ready: Promise<void>;
  readonly #link: Link;
  readonly #decoder = new FrameDecoder(this, HANDSHAKE_FRAME_BYTES_MAX);
  readonly #pending = new Map<number, PendingCall>();
  readonly #hello: Buffer;
  #theirHello: Buffer | undefined;
  #onReady: () => void = () => undefined;
  #isOpen = false;
  #lastId = 0;
  #receivedUs: number;

  constructor(
    private readonly endpoint: LinkEndpoint,
    private readonly isDialler: boolean,
    open: (events: LinkEvents) => Link,
  ) {
    this.ready = new Promise((resolve) => {
      this.#onReady = resolve;
    });
    this.#hello = Buffer.concat([MAGIC, endpoint.world.random.bytes(NONCE_BYTES)]);
    this.#receivedUs = this.#nowUs;
    this.#link = open(this);
  }

  /** Whether the handshake has failed because of a setting, rather than an outage. */
  get isMisconfigured(): boolean {
    const reason = this.isAuthenticated ? '' : (this.error?.message ?? '');
    return reason === NOT_A_LINK_PORT || reason === WRONG_SECRET || TLS_REFUSAL.test(reason);
  }

  /** Whether the other end has accepted the connection, but has not sent its nonce. */
  get awaitsHello(): boolean {
    return this.#isOpen && this.#theirHello === undefined;
  }

  /** Call only once `ready`. Rejects with `LinkError`. */
  readonly send = (request: Buffer): Promise<Buffer> =>
    new Promise((resolve, reject) => {
      if (this.error !== undefined) return reject(this.error);
      this.#lastId = (this.#lastId + 1) >>> 0;
      this.#pending.set(this.#lastId, { startedUs: this.#nowUs, resolve, reject });
      this.#write(FRAME.request, this.#lastId, request);
    });

  /** Call every `PING_MS`. */
  check(): void {
    const [oldest] = this.#pending.values();
    if (oldest !== undefined && this.#nowUs - oldest.startedUs > CALL_TIMEOUT_MS * 1000) this.close('a call timed out');
    this.#closeIfSilent();
    if (this.isAuthenticated) this.#write(FRAME.ping, 0, EMPTY);
  }

  close(reason: string): void {
    if (this.error !== undefined) return;
    if (this.#theirHello !== undefined) this.#write(FRAME.closing, 0, Buffer.from(reason));
    this.closed(reason);
    this.#link.close(reason);
  }

  opened(): void {
    this.#isOpen = true;
    this.#receivedUs += this.#link.lookupUs ?? 0;
    this.#write(FRAME.hello, 0, this.#hello);
  }

  received(chunk: Buffer): void {
    // Rows that have waited in a socket through a long stall could resurrect deleted keys.
    this.#closeIfSilent();
    if (this.isAuthenticated) this.#receivedUs = this.#nowUs;
    const error = this.error === undefined ? this.#decoder.feed(chunk) : undefined;
    if (error === undefined) return;
    if (this.#theirHello !== undefined) this.close(error);
    else this.close(chunk[0] === TLS_ALERT ? NEEDS_TLS : NOT_A_LINK_PORT);
  }

  closed(reason: string): void {
    this.error ??= new LinkError(reason);
    for (const { reject } of this.#pending.values()) reject(this.error);
    this.#pending.clear();
    this.#onReady();
  }

  frame(kind: number, id: number, bytes: Buffer, start: number, end: number): string | undefined {
    const body = Buffer.from(bytes.subarray(start, end));
    if (kind === FRAME.closing) return body.toString('utf8', 0, CLOSING_TEXT_BYTES_MAX).replace(/\p{Cc}/gu, ' ');
    if (!this.isAuthenticated) return this.#handshake(kind, body);
    if (kind === FRAME.request) {
      void this.endpoint.handle(body, this).then((response) => this.#write(FRAME.response, id, response));
    } else if (kind === FRAME.response) {
      this.#pending.get(id)?.resolve(body);
      this.#pending.delete(id);
    } else if (kind !== FRAME.ping) return `unexpected frame ${kind}`;
    return undefined;
  }

  #handshake(kind: number, body: Buffer): string | undefined {
    if (this.#theirHello === undefined) {
      const isHello = kind === FRAME.hello && body.length === this.#hello.length && body.indexOf(MAGIC) === 0;
      if (!isHello) return NOT_A_LINK_PORT;
      this.#theirHello = body;
      if (this.isDialler) this.#prove(body);
      return undefined;
    }
    const expected = this.#proofs(!this.isDialler, this.#theirHello, this.#hello);
    const given = kind === FRAME.proof ? tryDecode(() => decode(PROOF, body)) : undefined;
    if (!given?.hmacs.some((proof) => expected.some((each) => timingSafeEqual(each, proof)))) return WRONG_SECRET;
    if (!this.isDialler) this.#prove(this.#theirHello);
    this.listener = given.introduction;
    this.isAuthenticated = true;
    this.#decoder.frameBytesMax = this.endpoint.frameBytesMax;
    this.#onReady();
    return undefined;
  }

  #prove(theirHello: Buffer): void {
    const { address, name } = this.endpoint.options;
    const hmacs = this.#proofs(this.isDialler, this.#hello, theirHello);
    const introduction = this.isDialler ? undefined : { name, addresses: address === undefined ? [] : [address] };
    this.#write(FRAME.proof, 0, encode(PROOF, { hmacs, introduction }));
  }

  /** The role is part of the proof, so that a proof cannot be reflected to its author. */
  #proofs(isDialler: boolean, prover: Buffer, verifier: Buffer): Buffer[] {
    const text = Buffer.concat([Buffer.of(Number(isDialler)), prover, verifier]);
    return this.endpoint.options.secrets.map((secret) => createHmac('sha256', secret).update(text).digest());
  }

  #closeIfSilent(): void {
    const lookupUs = this.#isOpen ? 0 : (this.#link.lookupUs ?? 0);
    if (this.#nowUs - this.#receivedUs - lookupUs > SILENCE_MS * 1000) this.close(`no response for ${SILENCE_MS} ms`);
  }

  #write(kind: number, id: number, body: Buffer): void {
    if (this.error !== undefined) return;
    const header = new FieldWriter(FRAME_HEADER_BYTES)
      .u32(FRAME_HEADER_BYTES - 4 + body.length)
      .u8(kind)
      .u32(id)
      .finish();
    for (const part of body.length > COPIED_BYTES_MAX ? [header, body] : [Buffer.concat([header, body])])
      this.#link.write(part);
  }

  get #nowUs(): number {
    return this.endpoint.world.clock.monotonicUs();
  }
}
