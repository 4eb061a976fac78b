:concurrency: 5
:poll_interval_average: 1
