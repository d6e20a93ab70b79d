import { type Codec, hexOf } from '../bytes/codecs.js';
import type { NodeId } from './ring.js';

export const NODE_ID = hexOf(20) as Codec<NodeId>;
