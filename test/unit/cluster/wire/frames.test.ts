import test from 'ava';
import * as fc from 'fast-check';
import { FrameDecoder } from '../../../../cluster/wire/frames.js';
import { FRAMES_AHEAD_MAX } from '../../../../cluster/wire/limits.js';
import { appendFrame } from '../../../../cluster/wire/messages.js';
import { OutBuffer } from '../../../../cluster/wire/out-buffer.js';
import { GOLDEN } from './golden.js';

interface Decoded {
  readonly frames: string[];
  readonly error: string | undefined;
}

/** Feeds `chunks` to a decoder and returns the frames. Each chunk is overwritten after it is fed. */
function decode(chunks: readonly Buffer[], frameBytesMax = 1 << 20): Decoded {
  const frames: string[] = [];
  const decoder = new FrameDecoder(
    {
      frame: (kind, id, bytes, start, end) => {
        frames.push(`${kind} ${id} ${bytes.toString('hex', start, end)}`);
        return undefined;
      },
    },
    frameBytesMax,
  );
  for (const chunk of chunks) {
    const copy = Buffer.from(chunk);
    const error = decoder.feed(copy);
    copy.fill(0xee);
    if (error !== undefined) return { frames, error };
  }
  return { frames, error: undefined };
}

function splitAt(bytes: Buffer, points: readonly number[]): Buffer[] {
  const edges = [0, ...[...points].sort((a, b) => a - b), bytes.length];
  return edges.slice(1).map((edge, i) => bytes.subarray(edges[i], edge));
}

const all = Buffer.concat(Object.values(GOLDEN));

test('every message decodes the same in one piece, byte by byte and split at any point', (t) => {
  const unsplit = decode([all]);
  t.is(unsplit.frames.length, Object.keys(GOLDEN).length);
  t.deepEqual(decode(Array.from(all, (byte) => Buffer.from([byte]))), unsplit);
  for (let at = 0; at <= all.length; at++) t.deepEqual(decode(splitAt(all, [at])), unsplit);
});

test('frames of any size decode the same however the stream is split', async (t) => {
  const frame = fc.record({
    kind: fc.nat(255),
    id: fc.nat(0xffffffff),
    body: fc.oneof(fc.uint8Array({ maxLength: 40 }), fc.uint8Array({ minLength: 9000, maxLength: 9100 })),
  });
  const cuts = fc.array(fc.double({ min: 0, max: 1, noNaN: true }), { maxLength: 20 });
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 8 }), cuts, (frames, fractions) => {
      const out = new OutBuffer();
      for (const { kind, id, body } of frames) appendFrame(out, kind, id, Buffer.from(body));
      const bytes = out.bytes.subarray(0, out.length);
      const points = fractions.map((fraction) => Math.floor(fraction * bytes.length));
      const expected = frames.map(({ kind, id, body }) => `${kind} ${id} ${Buffer.from(body).toString('hex')}`);
      t.deepEqual(decode(splitAt(bytes, points)), { frames: expected, error: undefined });
    }),
  );
});

test('random bytes decode the same in one piece and byte by byte', async (t) => {
  const noise = fc.array(fc.oneof({ weight: 3, arbitrary: fc.constantFrom(0, 5, 6, 9) }, fc.nat(255)), {
    maxLength: 200,
  });
  await fc.assert(
    fc.property(noise, (values) => {
      const bytes = Buffer.from(values);
      t.deepEqual(
        decode(
          Array.from(bytes, (byte) => Buffer.from([byte])),
          64,
        ),
        decode([bytes], 64),
      );
    }),
  );
});

test('a frame length below the header size or above the limit is rejected as soon as it is read', (t) => {
  for (const cut of [0, 1, 2, 3]) {
    t.regex(decode(splitAt(Buffer.from([4, 0, 0, 0]), [cut])).error ?? '', /shorter/);
    t.regex(decode(splitAt(Buffer.from([61, 0, 0, 0]), [cut]), 64).error ?? '', /65 bytes is longer than 64/);
    t.is(decode(splitAt(Buffer.from([60, 0, 0, 0]), [cut]), 64).error, undefined);
  }
});

test('decoding stops after a rejected frame', (t) => {
  let frames = 0;
  const decoder = new FrameDecoder({ frame: () => (++frames === 2 ? 'enough' : undefined) }, 1024);
  t.is(decoder.feed(Buffer.concat([GOLDEN.ping, GOLDEN.ping, GOLDEN.ping])), 'enough');
  t.is(frames, 2);
});

test('frames that arrive together are prefetched in bounded batches before they are handled', (t) => {
  const events: string[] = [];
  const decoder = new FrameDecoder(
    {
      frame: (_kind, id) => {
        events.push(`frame ${id}`);
        return undefined;
      },
      expect: (_kind, bytes, start, end) => events.push(`soon ${bytes.toString('latin1', start, end)}`),
      fetch: () => events.push('now'),
    },
    1 << 20,
  );
  const out = new OutBuffer();
  for (let id = 1; id <= FRAMES_AHEAD_MAX + 2; id++) appendFrame(out, 18, id, Buffer.from(`body ${id}`));
  const stream = Buffer.from(out.bytes.subarray(0, out.length));
  t.is(decoder.feed(stream.subarray(0, stream.length - 1)), undefined);
  const eventsFor = (from: number, to: number): string[] => {
    const ids = Array.from({ length: to - from + 1 }, (_, i) => from + i);
    return [...ids.map((id) => `soon body ${id}`), 'now', ...ids.map((id) => `frame ${id}`)];
  };
  // The last frame is incomplete. It later arrives alone and is handled without prefetching.
  t.deepEqual(events, [...eventsFor(1, FRAMES_AHEAD_MAX), ...eventsFor(FRAMES_AHEAD_MAX + 1, FRAMES_AHEAD_MAX + 1)]);
  t.is(decoder.feed(stream.subarray(stream.length - 1)), undefined);
  t.is(events.at(-1), `frame ${FRAMES_AHEAD_MAX + 2}`);
});
