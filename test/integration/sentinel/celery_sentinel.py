"""Supervises a Celery worker that uses the Sentinel ports in the arguments. Runs one task per input line."""
import multiprocessing
import signal
import sys

from celery import Celery

RESULT_S = 10
processes = multiprocessing.get_context('spawn')


def connect():
    app = Celery('app', broker=';'.join(f'sentinel://127.0.0.1:{port}' for port in sys.argv[1:]))
    app.conf.broker_transport_options = {'master_name': 'mymaster', 'socket_timeout': 5}
    return app


def work(results):
    app = connect()

    @app.task(name='echo')
    def echo(number):
        results.send(number)

    app.worker_main(['--quiet', 'worker', '--pool=solo', '--without-mingle', '--loglevel=CRITICAL'])


def has_run(results, number):
    while results.poll(RESULT_S):
        if results.recv() == number:
            return True
    return False


def supervise():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    results, sender = processes.Pipe(duplex=False)
    client, worker = connect(), None
    try:
        for number, _ in enumerate(sys.stdin):
            if worker is None or not worker.is_alive():
                worker = processes.Process(target=work, args=(sender,))
                worker.start()
            client.send_task('echo', (number,))
            print('ok' if has_run(results, number) else 'no result', flush=True)
    finally:
        if worker is not None:
            worker.kill()


if __name__ == '__main__':
    supervise()
