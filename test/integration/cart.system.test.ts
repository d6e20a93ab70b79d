import { testCarts } from './cart-scenarios.js';
import { redisCli } from './redis-cli.js';

testCarts('redis-cli', redisCli);
