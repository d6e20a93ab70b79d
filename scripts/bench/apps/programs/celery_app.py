"""The Celery application that external-queues.ts drives: a worker, or a producer for the given broker URLs."""
import json
import os
import sys
import time

from celery import Celery, signals

# With a Redis broker, 0 is the highest priority.
ROUTES = {'high': {'priority': 0}, 'low': {'priority': 9}, 'unattended': {'queue': 'unattended'}}
JOB_LOG = open(os.environ['JOB_LOG'], 'ab', buffering=0)

app = Celery('bench', broker=os.environ['REDIS_URL'])
# An error of the server must not pass unnoticed.
app.conf.update(broker_connection_retry=False, task_publish_retry=False)


@app.task(name='record')
def record(job_id):
    while os.path.exists(os.environ['JOB_GATE']):
        time.sleep(0.05)
    JOB_LOG.write(b'%d\n' % job_id)


@signals.worker_ready.connect
def report_ready(**_):
    JOB_LOG.write(b'ready\n')


class Producer:
    def __init__(self, urls):
        self.producers = [app.amqp.Producer(app.connection_for_write(url).default_channel) for url in urls]

    def enqueue(self, instance, priority, ids):
        for job_id in ids:
            record.apply_async([job_id], producer=self.producers[instance], **ROUTES[priority])

    def discard(self):
        return [producer.channel.queue_purge('unattended') for producer in self.producers[:2]]


def produce(urls):
    producer = Producer(urls)
    print(json.dumps('ready'), flush=True)
    for line in sys.stdin:
        method, *args = json.loads(line)
        print(json.dumps(getattr(producer, method)(*args)), flush=True)


if sys.argv[1] == 'worker':
    app.worker_main(['worker', '--pool', 'solo', '--hostname', f'worker{os.getpid()}@localhost'])
else:
    produce(sys.argv[1:])
