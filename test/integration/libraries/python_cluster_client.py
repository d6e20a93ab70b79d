"""Runs one call of the redis-py cluster client per line of input, and prints its result or error as JSON."""
import json
import sys

from redis.cluster import RedisCluster

host, port, username, password = sys.argv[1:]
client = RedisCluster(host=host, port=int(port), username=username, password=password, decode_responses=True)
CALLS = {
    'scan': lambda: list(client.scan_iter()),
    'load': client.function_load,
    'call': lambda name, key: client.fcall(name, 1, key),
}
for line in sys.stdin:
    name, *args = json.loads(line)
    try:
        print(json.dumps({'value': CALLS[name](*args)}), flush=True)
    except Exception as error:
        print(json.dumps({'error': repr(error)}), flush=True)
