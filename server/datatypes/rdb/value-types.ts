/** Finds the type of an RDB value. */

import { TYPE_MODULES } from '../../types/table.js';
import type { TypeModule } from '../../types/type-module.js';
import { MODULE, readModuleId, skipModule } from './module-parts.js';
import type { ModuleType } from './rdb-codec.js';
import { MalformedData, RdbReader } from './rdb-reader.js';
import type { ValueForm } from './value-form.js';

/** The RDB type byte of a string. */
export const STRING_TYPE = 0;

export class UnknownType extends MalformedData {
  constructor({ type }: ValueForm) {
    super(`values of type ${type} are not known: neither Redis up to 8.8 nor Valkey up to 9.1 writes them`);
  }
}

/** Whether Cartwheel can skip values of this form. */
export function isKnown(form: ValueForm): boolean {
  return form.type === STRING_TYPE || form.type === MODULE || TYPE_MODULES.some(({ rdb }) => rdb.reads(form));
}

/** Returns the type that has this name in a module's RDB data. */
export function moduleNamed(name: string): TypeModule | undefined {
  return TYPE_MODULES.find(({ rdb }) => rdb.module?.name === name);
}

/** Returns the type of a collection. `value` starts behind the type byte. Throws `MalformedData`. */
export function typeOf(form: ValueForm, value: Buffer): TypeModule {
  const type =
    form.type === MODULE
      ? moduleNamed(readModuleId(new RdbReader(value)).name)
      : TYPE_MODULES.find(({ rdb }) => rdb.reads(form));
  if (type === undefined) throw new UnknownType(form);
  return type;
}

/** Describes the type of a payload that Cartwheel has dumped, if a server needs a module to load it. */
export function moduleOf(payload: Buffer): ModuleType | undefined {
  return payload[0] === MODULE
    ? moduleNamed(readModuleId(new RdbReader(payload.subarray(1))).name)?.rdb.module
    : undefined;
}

export function skipValue(reader: RdbReader, form: ValueForm): void {
  if (form.type === STRING_TYPE) reader.skipString();
  else if (form.type === MODULE) skipModule(reader);
  else typeOf(form, reader.bytes.subarray(reader.at)).rdb.skip(reader, form);
}
