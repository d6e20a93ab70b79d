import test from 'ava';
import * as fc from 'fast-check';
import {
  FANOUT,
  HASH_BYTES,
  keyHash,
  LEAF_COUNT,
  leafOf,
  MerkleTree,
} from '../../../../../cluster/repair/anti-entropy/merkle-tree.js';
import { textOf } from './tree-snapshots.js';

const versions = fc.uniqueArray(fc.tuple(fc.string({ unit: 'binary-ascii' }), fc.integer()), { maxLength: 50 });

function treeOf(entries: readonly (readonly [string, number])[]): MerkleTree {
  const tree = new MerkleTree();
  for (const [key, fingerprint] of entries) tree.add(keyHash({ db: 0, key: key }), fingerprint);
  return tree;
}

function rootOf(tree: MerkleTree): Buffer {
  const root = Buffer.alloc(HASH_BYTES);
  tree.writeRoot(root, 0);
  return root;
}

test('a Merkle tree is independent of insertion order', async (t) => {
  await fc.assert(
    fc.property(versions, (list) => {
      t.deepEqual(textOf(treeOf([...list].reverse())), textOf(treeOf(list)));
    }),
  );
});

test('removing versions restores the previous tree', async (t) => {
  await fc.assert(
    fc.property(versions, versions, (stay, come) => {
      const tree = treeOf([...stay, ...come]);
      for (const [key, fingerprint] of come) tree.remove(keyHash({ db: 0, key }), fingerprint);
      t.deepEqual(textOf(tree), textOf(treeOf(stay)));
    }),
  );
});

test('replacing a version equals adding only the new one', (t) => {
  const tree = treeOf([['a', 1]]);
  tree.replace(keyHash({ db: 0, key: 'a' }), 1, 2);
  t.deepEqual(textOf(tree), textOf(treeOf([['a', 2]])));
});

test('inner nodes are the XOR of their leaves, and the root that of the inner nodes', (t) => {
  const tree = treeOf(Array.from({ length: 5_000 }, (_, i) => [`key ${i}`, i * 7919] as const));
  const xorOfInners = Buffer.alloc(HASH_BYTES);
  for (let inner = 0; inner < FANOUT; inner++) {
    const xorOfLeaves = Buffer.alloc(HASH_BYTES);
    const hash = Buffer.alloc(HASH_BYTES);
    for (let leaf = inner * FANOUT; leaf < (inner + 1) * FANOUT; leaf++) {
      tree.writeLeaf(leaf, hash, 0);
      for (const [i, byte] of hash.entries()) xorOfLeaves[i] = (xorOfLeaves[i] ?? 0) ^ byte;
    }
    tree.writeInner(inner, hash, 0);
    t.deepEqual(hash, xorOfLeaves);
    for (const [i, byte] of hash.entries()) xorOfInners[i] = (xorOfInners[i] ?? 0) ^ byte;
  }
  t.deepEqual(rootOf(tree), xorOfInners);
});

test('a key changes only the leaf that its hash selects', (t) => {
  const tree = treeOf([['a', 1]]);
  const changed = Array.from({ length: LEAF_COUNT }, (_, leaf) => leaf).filter((leaf) => {
    const hash = Buffer.alloc(HASH_BYTES);
    tree.writeLeaf(leaf, hash, 0);
    return hash.some((byte) => byte !== 0);
  });
  t.deepEqual(changed, [leafOf(keyHash({ db: 0, key: 'a' }))]);
});

test('keys are spread evenly over the leaves', (t) => {
  const counts = new Array<number>(LEAF_COUNT).fill(0);
  for (let i = 0; i < 32 * LEAF_COUNT; i++) {
    const leaf = leafOf(keyHash({ db: i % 16, key: `user:${i}` }));
    counts[leaf] = (counts[leaf] ?? 0) + 1;
  }
  t.true(Math.max(...counts) < 64 && Math.min(...counts) > 8);
});

test('a key hash depends on the database and is never 0', async (t) => {
  t.not(keyHash({ db: 0, key: 'key' }), keyHash({ db: 1, key: 'key' }));
  await fc.assert(
    fc.property(
      fc.nat({ max: 15 }),
      fc.string({ unit: 'binary-ascii' }),
      (db, key) => keyHash({ db: db, key: key }) !== 0,
    ),
  );
});

test('Merkle hashes are stable across nodes and versions', (t) => {
  const tree = treeOf([
    ['a', 1],
    ['b', -2],
  ]);
  t.is(keyHash({ db: 3, key: 'cart:42' }), KEY_HASH);
  t.is(rootOf(tree).toString('hex'), ROOT);
});

// Values for TREE_VERSION 1. If they change, TREE_VERSION must be incremented.
const KEY_HASH = -1341198828;
const ROOT = '81271a8a5dd85ff8';
