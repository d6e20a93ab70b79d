/** Makes the RDB codec of a module type from functions that read and write its parts. */

import { byName } from '../../../cluster/collections/element-runs.js';
import type { Work } from '../../../cluster/collections/key-command.js';
import type { Element } from '../../../cluster/versioning/collection.js';
import { ITEMS_PER_STEP } from '../work.js';
import { encodedPayload } from './encoded-payload.js';
import { chunkCommands, zeroedPayload } from './module-chunks.js';
import { ModuleReader, ModuleWriter, skipModule } from './module-parts.js';
import { type DecodedValue, type ModuleType, RDB_VERSION, type RdbCodec, type RdbEncoder } from './rdb-codec.js';
import { RdbReader } from './rdb-reader.js';

/** Decoded elements are kept up to this size, because finding them again in a sparse value could take long. */
const KEPT_ELEMENTS_MAX = 4_000;
/** Each pause of `sparseUnits` counts as this many elements. */
const BLOCK_WEIGHT = 64;
const CHUNKED_BYTES_MIN = 4 * 1024 * 1024;

export interface ModuleFormat extends ModuleType {
  /**
   * Yields the elements, or undefined where it may pause. It can run twice for one value. Throws `MalformedData` or
   * `UnsupportedValue`.
   */
  read(parts: ModuleReader): Iterable<Element | undefined>;
  /**
   * For a type with `loadChunk`: the command that counts a value's items, and that count in its parts. A chunk would
   * overwrite what a client adds during an import, so the import fails if the count changes.
   */
  readonly length?: { readonly command: string; read(parts: ModuleReader): number };
  /** See `RdbEncoder`. It sees the elements in name order. */
  encoder(): {
    survey(element: Element): void;
    begin(to: ModuleWriter): void;
    write(to: ModuleWriter, element: Element): void;
    end(to: ModuleWriter): void;
  };
}

export function moduleCodec(format: ModuleFormat): RdbCodec {
  const { loadChunk, length } = format;
  return {
    module: format,
    reads: () => false,
    skip: skipModule,
    decode: (reader) => decode(format, reader),
    encoder: () => encoderOf(format),
    payload({ loaded, each }) {
      // A small value is stored in the order of its writes.
      const sorted = loaded === undefined ? [...each()].sort(byName) : undefined;
      return encodedPayload(encoderOf(format), () => sorted ?? each());
    },
    ...(loadChunk && {
      steps: {
        bytesMin: CHUNKED_BYTES_MIN,
        ...(length && { lengthCommand: length.command }),
        async write(key, target) {
          await target.begin(zeroedPayload(key.value), length?.read(new ModuleReader(new RdbReader(key.value))));
          for (const command of chunkCommands(key, loadChunk)) await target.add([command]);
        },
      },
    }),
  };
}

function encoderOf(format: ModuleFormat): RdbEncoder {
  const parts = format.encoder();
  return {
    survey: (element) => parts.survey(element),
    begin(to) {
      const writer = new ModuleWriter(to);
      writer.begin({ name: format.name, version: format.versions[0] });
      parts.begin(writer);
      return [];
    },
    write: (to, element) => parts.write(new ModuleWriter(to), element),
    end(to) {
      const writer = new ModuleWriter(to);
      parts.end(writer);
      writer.end();
      return RDB_VERSION.redis70;
    },
  };
}

function* decode(format: ModuleFormat, reader: RdbReader): Work<DecodedValue> {
  const bytes = reader.bytes.subarray(reader.at);
  const parts = new ModuleReader(reader);
  const kept: Element[] = [];
  let [count, work] = [0, 0];
  for (const element of format.read(parts)) {
    if (element !== undefined && ++count <= KEPT_ELEMENTS_MAX) kept.push(element);
    work += element === undefined ? BLOCK_WEIGHT : 1;
    if (work < ITEMS_PER_STEP) continue;
    work = 0;
    yield;
  }
  parts.end();
  function* each(): Generator<Element, void> {
    for (const element of format.read(new ModuleReader(new RdbReader(bytes)))) if (element !== undefined) yield element;
  }
  return { count, isExpired: false, each: count === kept.length ? () => kept : each };
}
