/** The modules that a node reports. Their commands are built in, but clients look for them here. */
import { REDIS_MODULES } from '../types/module-commands.js';

const SEARCH = { name: 'search', version: 80800 };
const VERSIONS = new Map([...REDIS_MODULES, SEARCH].map(({ name, version }) => [name, version]));

export const MODULES = [...VERSIONS].map(([name, ver]) => ({ name, ver, path: '', args: [] }));
