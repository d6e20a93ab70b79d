"""Runs the redis-py cluster client against nodes that report standalone mode. Fails on an unexpected result."""
import sys

import redis
from redis.cluster import RedisCluster

ports = [int(port) for port in sys.argv[1:]]
for port in ports:
    redis.Redis(port=port).config_set('announce-mode', 'standalone')
client = RedisCluster(host='127.0.0.1', port=ports[0])
for number in range(100):
    assert client.set(f'key:{number}', number)
assert [int(value) for value in client.mget_nonatomic([f'key:{number}' for number in range(100)])] == list(range(100))
assert {node.port for node in client.get_nodes()} >= set(ports)
