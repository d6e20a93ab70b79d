"""Measures RQ and Celery jobs per second on each local server, relative to the last. Usage: python-queues.py PORT... REDIS_PORT"""
import sys
from statistics import median
from time import perf_counter

from celery import Celery
from celery.contrib.testing.worker import start_worker
from redis import Redis
from rq import Queue, SimpleWorker

JOBS = 500
# Measured rounds, after one warm-up round.
ROUNDS = 3
RESULT_S = 60


def rq_work(port):
    """Measures one worker draining a prefilled queue."""
    connection = Redis('127.0.0.1', port)
    queue = Queue('cartwheel-bench', connection=connection)
    jobs = [queue.enqueue('operator.neg', number, result_ttl=RESULT_S) for number in range(JOBS)]
    began = perf_counter()
    SimpleWorker([queue], connection=connection).work(burst=True, logging_level='ERROR')
    rate = JOBS / (perf_counter() - began)
    assert jobs[-1].result == 1 - JOBS
    return rate


def celery_results(port):
    """Measures from sending the first task to receiving the last result."""
    url = f'redis://127.0.0.1:{port}'
    app = Celery('bench', broker=url, backend=url, set_as_current=False)
    app.conf.update(result_expires=RESULT_S, task_default_queue='cartwheel-bench')

    @app.task(name='negate', shared=False)
    def negate(number):
        return -number

    with start_worker(app, pool='solo', perform_ping_check=False, shutdown_timeout=RESULT_S):
        began = perf_counter()
        sent = [negate.delay(number) for number in range(JOBS)]
        assert [task.get(RESULT_S) for task in sent] == [-number for number in range(JOBS)]
        return JOBS / (perf_counter() - began)


ports = [int(port) for port in sys.argv[1:]]
if not ports:
    sys.exit(__doc__)
for name, run in (('RQ', rq_work), ('Celery', celery_results)):
    rounds = [[run(port) for port in ports] for _ in range(ROUNDS + 1)][1:]
    rates = [median(each) for each in zip(*rounds)]
    for port, rate in zip(ports, rates):
        print(f'{name:7} port {port}: {rate:6.0f} a second, {rate / rates[-1]:.2f}')
