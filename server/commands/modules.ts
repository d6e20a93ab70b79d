/** The modules that a node reports. Their commands are built in, but clients look for them here. */

const JSON_MODULE = { name: 'ReJSON', ver: 80800, path: '', args: [] };

export const MODULES = [JSON_MODULE] as const;
