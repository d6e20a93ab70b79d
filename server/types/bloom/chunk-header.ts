/**
 * The first chunk of `BF.SCANDUMP`. Numbers are little-endian.
 *
 *     items:8  layers:4  options:4  expansion:4
 *     for each layer:  bytes:8  bits:8  items:8  errorRate:8  bitsPerItem:8  hashes:4  capacity:8  0x00
 */
import {
  type Chain,
  growthOf,
  isValidLayer,
  type Layer,
  layersRefusal,
  optionsOf,
  optionsRefusal,
  sizeRefusal,
  sumOf,
} from './layer.js';
import { layerId } from './names.js';

const FIXED_BYTES = 20;
const LAYER_BYTES = 53;
export const BAD_DATA = 'ERR received bad data';

export function encodeHeader(chain: Chain): Buffer {
  const { layers, expansion } = chain;
  const header = Buffer.alloc(FIXED_BYTES + layers.length * LAYER_BYTES);
  let at = header.writeBigUInt64LE(BigInt(sumOf(layers, ({ items }) => items)));
  for (const field of [layers.length, optionsOf(chain), expansion]) at = header.writeUInt32LE(field, at);
  for (const { bits, items, errorRate, bitsPerItem, hashes, capacity } of layers) {
    for (const field of [bits / 8, bits, items]) at = header.writeBigUInt64LE(BigInt(field), at);
    for (const field of [errorRate, bitsPerItem]) at = header.writeDoubleLE(field, at);
    at = header.writeBigUInt64LE(BigInt(capacity), header.writeUInt32LE(hashes, at)) + 1;
  }
  return header;
}

/** Returns an error if the header is damaged, or the filter cannot be stored. */
export function decodeHeader(header: Buffer): Chain | string {
  if (header.length < FIXED_BYTES) return BAD_DATA;
  const long = (at: number): number => Number(header.readBigUInt64LE(at));
  const [count, options, expansion] = [8, 12, 16].map((at) => header.readUInt32LE(at));
  const growth = growthOf(options, expansion, count);
  if (growth === undefined || header.length !== FIXED_BYTES + count * LAYER_BYTES) return BAD_DATA;
  const unsupported = optionsRefusal(options);
  if (unsupported !== undefined) return `${BAD_DATA}: the filter has ${unsupported}`;
  const layers: Layer[] = [];
  for (let at = FIXED_BYTES; at < header.length; at += LAYER_BYTES) {
    const layer = {
      bits: long(at + 8),
      items: long(at + 16),
      errorRate: header.readDoubleLE(at + 24),
      bitsPerItem: header.readDoubleLE(at + 32),
      hashes: header.readUInt32LE(at + 40),
      capacity: long(at + 44),
    };
    if (!isValidLayer(layer) || 8 * long(at) !== layer.bits || header[at + 52] !== 0) return BAD_DATA;
    const refusal = sizeRefusal(layer);
    if (refusal !== undefined) return `ERR could not create filter: it would have ${refusal}`;
    // Chunks address the layers by their order.
    if (layers.length > 0 && layerId(layers[layers.length - 1]) >= layerId(layer)) return BAD_DATA;
    layers.push(layer);
  }
  const refusal = layersRefusal(layers);
  if (refusal !== undefined) return `ERR could not create filter: it would have ${refusal}`;
  return sumOf(layers, ({ items }) => items) === long(0) ? { ...growth, layers } : BAD_DATA;
}
