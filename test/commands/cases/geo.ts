import type { Case, CaseFamily } from '../case.js';

const SICILY = 'GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 13.583333 37.316667 Agrigento';
const ENDS = 'GEOADD k 180 85.05112878 ne -180 -85.05112878 sw 179.99 0 e -179.99 0 w 0 0 zero 0.5 -0.25 near';
const ALL = 'ZRANGE k 0 -1 WITHSCORES';

const places: readonly Case[] = [
  [
    SICILY,
    ALL,
    'GEOPOS k Palermo nosuch Catania',
    'GEOHASH k Palermo nosuch Catania',
    'GEOPOS k',
    'GEOHASH k',
    'GEOPOS',
  ],
  [
    ENDS,
    ALL,
    'GEOPOS k ne sw e w zero near',
    'GEOHASH k ne sw e w zero near',
    'GEODIST k ne sw',
    'GEODIST k e w',
    'GEODIST k e zero',
  ],
  [
    'GEOADD k 1 1 a 180 3.3 b',
    'GEOADD k 2 2 a 1 1 c',
    'GEOADD k CH 3 3 a 4 4 d',
    'GEOADD k NX 9 9 a 9 9 e',
    'GEOADD k XX CH 8 8 a 9 9 f',
    ALL,
  ],
  [
    'GEOADD k 1 1',
    'GEOADD k 1 1 a b',
    'GEOADD k NX XX 1 1 a',
    'GEOADD k GT 1 1 a',
    'GEOADD k INCR 1 1 a',
    'GEOADD k NX 1 1',
    'EXISTS k',
  ],
  ...[
    'x 1',
    '1 x',
    '180.1 1',
    '1 85.06',
    '-180.1 0',
    'inf 0',
    '0 -inf',
    '1e30 0',
    '0x10 1e1',
    '"" 1',
    '-0 -0',
    '0.1 0.2',
  ].map((position): Case => [`GEOADD k ${position} a`, 'GEOPOS k a', 'GEOHASH k a', ALL]),
  ...['', 'm', 'KM', 'ft', 'mi', 'yd', '""', 'km km'].map(
    (unit): Case => [
      SICILY,
      `GEODIST k Palermo Catania ${unit}`,
      `GEODIST k Palermo nosuch ${unit}`,
      `GEODIST k2 a b ${unit}`,
    ],
  ),
  [SICILY, 'GEODIST k Palermo Palermo', 'GEODIST k Palermo', 'GEODIST k'],
  [
    'ZADD k 1.5 a -5 b 1e300 c inf d -inf e 9007199254740993 f',
    'GEOPOS k a b c d e f',
    'GEOHASH k a b c d e f',
    'GEODIST k a b',
  ],
  ['SET k v', 'GEOADD k 1 1 a', 'GEOADD k x 1 a', 'GEODIST k a b', 'GEODIST k a b x', 'GEOPOS k a', 'GEOHASH k a'],
];

const OPTIONS = [
  ...[
    'ASC',
    'DESC WITHDIST',
    'ASC WITHCOORD WITHHASH WITHDIST',
    'COUNT 1',
    'COUNT 2 DESC',
    'COUNT 1 ANY',
    'ANY',
    'COUNT',
    'COUNT 0',
  ],
  ...['COUNT x', 'COUNT 9 ANY DESC', 'foo', 'STORE', 'STOREDIST', 'STORE k2 WITHDIST', 'ASC DESC', ''],
];
const SHAPES = [
  ...[
    'BYRADIUS 200 km',
    'BYRADIUS 0 m',
    'BYRADIUS 100 mi',
    'BYRADIUS 5000 km',
    'BYRADIUS 20000 KM',
    'BYRADIUS 600000 ft',
  ],
  ...[
    'BYBOX 400 400 km',
    'BYBOX 100 1000 km',
    'BYBOX 1000 100 km',
    'BYBOX 0 0 m',
    'BYBOX 40000 40000 km',
    'BYRADIUS inf m',
  ],
  ...[
    'BYRADIUS -1 km',
    'BYRADIUS x km',
    'BYRADIUS 1 x',
    'BYRADIUS 1',
    'BYBOX 1 1',
    'BYBOX x 1 km',
    'BYBOX 1 x km',
    'BYBOX -1 1 km',
  ],
  ...['BYBOX 1 1 x', 'BYBOX 1 1 km BYRADIUS 1 km', 'BYRADIUS 1 km BYBOX 1 1 km', 'BYRADIUS 1 km BYRADIUS 200 km', ''],
];
const CENTERS = [
  ...[
    'FROMLONLAT 15 37',
    'FROMMEMBER Palermo',
    'FROMMEMBER nosuch',
    'FROMLONLAT 200 0',
    'FROMLONLAT x 0',
    'FROMLONLAT 1',
  ],
  ...['FROMMEMBER', 'FROMMEMBER Palermo FROMLONLAT 1 1', 'FROMLONLAT 1 1 FROMMEMBER Palermo', ''],
];

const searches: readonly Case[] = [
  ...SHAPES.map(
    (shape): Case => [
      SICILY,
      ENDS,
      `GEOSEARCH k FROMLONLAT 15 37 ${shape} WITHDIST`,
      `GEOSEARCH k FROMMEMBER zero ${shape} ASC WITHDIST WITHCOORD`,
      `GEOSEARCH k FROMMEMBER ne ${shape} WITHHASH`,
      `GEOSEARCH k FROMMEMBER e ${shape}`,
      `GEOSEARCHSTORE k2 k FROMLONLAT 15 37 ${shape}`,
      'ZRANGE k2 0 -1 WITHSCORES',
      `GEOSEARCH k3 FROMLONLAT 15 37 ${shape}`,
    ],
  ),
  ...CENTERS.map(
    (center): Case => [
      SICILY,
      `GEOSEARCH k ${center} BYRADIUS 200 km ASC`,
      `GEOSEARCHSTORE k2 k ${center} BYRADIUS 200 km`,
      `GEOSEARCH k3 ${center} BYRADIUS 200 km`,
    ],
  ),
  ...OPTIONS.map(
    (options): Case => [
      SICILY,
      `GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km ${options}`,
      `GEOSEARCHSTORE k2 k FROMLONLAT 15 37 BYRADIUS 200 km ${options}`,
      // No WITHSCORES: the last digits of a distance depend on the C library.
      'ZRANGE k2 0 -1',
      'ZCOUNT k2 56.4412 56.4414',
      `GEORADIUS k 15 37 200 km ${options}`,
      `GEORADIUS_RO k 15 37 200 km ${options}`,
      `GEORADIUSBYMEMBER k Palermo 200 km ${options}`,
      `GEORADIUSBYMEMBER_RO k Palermo 200 km ${options}`,
      `GEORADIUSBYMEMBER k3 Palermo x y ${options}`,
      `GEORADIUS k3 15 37 200 km ${options}`,
    ],
  ),
  [
    SICILY,
    'GEORADIUS k 15 37 200 km STORE k2',
    'ZRANGE k2 0 -1 WITHSCORES',
    'GEORADIUS k 15 37 1 m STORE k2',
    'EXISTS k2',
  ],
  [
    SICILY,
    'GEORADIUS k 15 37 200 km STOREDIST k2 COUNT 2',
    'ZRANGE k2 0 -1',
    'GEORADIUS k 15 37 200 km STORE STOREDIST ASC',
  ],
  [
    SICILY,
    'GEORADIUSBYMEMBER k Palermo 500 km STORE k',
    ALL,
    'GEORADIUSBYMEMBER k nosuch 1 km STORE k2',
    'GEORADIUS k3 1 1 1 m STORE k',
    'EXISTS k',
  ],
  [
    SICILY,
    'GEOSEARCHSTORE k2 k FROMLONLAT 15 37 BYRADIUS 200 km STOREDIST',
    'ZRANGE k2 0 -1',
    'GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 1 km STOREDIST',
  ],
  [
    'SET k v',
    'GEOSEARCH k x y z a b',
    'GEORADIUS k x y z a',
    'GEORADIUS k x y z a STORE k2',
    'GEORADIUSBYMEMBER k x y z',
    'GEOSEARCHSTORE k2 k x y z a b',
  ],
  [
    'GEOSEARCH k',
    'GEORADIUS k 1 1 1',
    'GEORADIUSBYMEMBER k a 1',
    'GEOSEARCHSTORE k2 k',
    'gEOsearch k ASC ASC ASC ASC ASC',
  ],
  [
    'MULTI',
    SICILY,
    'GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km',
    'GEORADIUS k 15 37 200 km STORE k2',
    'GEOPOS k2 Catania',
    'EXEC',
  ],
];

export const geoFamilies: readonly CaseFamily[] = [
  { name: 'places', cases: places },
  { name: 'searches for places', cases: searches },
];
