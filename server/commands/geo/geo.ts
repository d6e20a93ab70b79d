import type { CommandRow } from '../command.js';
import { geoMemberCommands } from './geoadd-geopos-geodist.js';
import { searchCommands } from './geosearch-georadius.js';

/** All geospatial commands. */
export const geoCommands: readonly CommandRow[] = [...geoMemberCommands, ...searchCommands];
