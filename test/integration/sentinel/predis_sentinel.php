<?php
// Once per input line, reads and increments a counter through the Sentinel ports in the arguments, and prints the outcome.
require 'Predis/autoload.php';

$sentinels = array_map(fn ($port) => "tcp://127.0.0.1:$port", array_slice($argv, 1));
$parameters = ['read_write_timeout' => 5, 'username' => 'app', 'password' => 'secret'];
$options = ['replication' => 'sentinel', 'service' => 'mymaster', 'parameters' => $parameters];
while (fgets(STDIN) !== false) {
    try {
        // As in a web request, the client is new. Its first read goes to a replica.
        $redis = new Predis\Client($sentinels, $options);
        $before = (int) $redis->get('Predis');
        echo $redis->incr('Predis') > $before ? "ok\n" : "the counter went back\n";
    } catch (Predis\PredisException $error) {
        echo $error->getMessage(), "\n";
    }
}
