/** Sends values of module types to a server that may lack the module, or accept only smaller payloads. */
import { chunkCommands, zeroedPayload } from '../../datatypes/rdb/module-chunks.js';
import { FOOTER_BYTES } from '../../datatypes/rdb/payload.js';
import type { ModuleType, Words } from '../../datatypes/rdb/rdb-codec.js';
import { moduleOf } from '../../datatypes/rdb/value-types.js';

const BAD_FORMAT = /Bad data format$/;

export interface DividedValue {
  /** The payload for `RESTORE`. */
  readonly payload: Buffer;
  /** The commands that complete the restored value. */
  readonly chunks: Iterable<Words>;
}

export function isDivisible(payload: Buffer): boolean {
  return moduleOf(payload)?.loadChunk !== undefined;
}

/** Leaves the payload whole if it has at most `bytesMax`, or if its type cannot be written in chunks. */
export function divided(name: Buffer, payload: Buffer, bytesMax: number): DividedValue {
  const loadChunk = payload.length > bytesMax ? moduleOf(payload)?.loadChunk : undefined;
  if (loadChunk === undefined) return { payload, chunks: [] };
  const value = payload.subarray(1, -FOOTER_BYTES);
  return { payload: zeroedPayload(value), chunks: chunkCommands({ name, value }, loadChunk) };
}

/** Redis calls a payload bad if it lacks the module. Returns the message with that explanation, if it applies. */
export function explainRefusal(message: string, payload: Buffer): string {
  const type = BAD_FORMAT.test(message) ? moduleOf(payload) : undefined;
  return type === undefined ? message : `${message} (${moduleNeed(type)})`;
}

export function moduleNeed({ plural, module }: ModuleType): string {
  return `${plural} need ${module}`;
}
