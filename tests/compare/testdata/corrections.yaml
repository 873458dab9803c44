# Wrong results of a release that this checkout does not repeat. The patterns are regular expressions
# for the lines that the test prints. Keep them narrow: each excuses every line that it matches.

- older: 795a08f9
  script: mirrors
  reason: The source's topic ID was printed as 16 numbers, which matched the ID in no other output.
  patterns: ['> source_id: "list" became "text"$']

- older: 795a08f9
  script: chart
  reason: The chart refused values that 0.4.0 installs.
  patterns: ['chart -f secret-mechanisms.yaml > exit: 1 became 0$']

- older: 795a08f9
  script: queues
  reason: An empty time header names no time, but its job became a dead letter, or blocked its key for good.
  patterns:
    - 'work (workers|audit|ordered|ranked) jobs > output: gained (delay|at|later)-empty delivery 1$'
    - 'work ordered jobs > output: gained after-empty delivery 1$'
    - 'consume dlq\.(workers|audit) .*: lost (delay|at|later)-empty$'

- older: 795a08f9
  script: queues
  reason: A queue that obeyed any delay showed the maximum 0, which means that delays are off.
  patterns: ['queue describe failing plain --json > output > 0 > 0 > settings > share\.delay\.max\.ms: "0" became "-1"$']

- older: 795a08f9
  script: topics
  reason: A time with a unit, as people type it, was refused.
  patterns:
    - 'topic alter spare -c retention\.ms=1d > exit: 1 became 0$'
    - 'export=topics > output > spare > Retention: "compacted, 7 d" became "compacted, 1 d"$'

- older: 795a08f9
  script: names
  reason: A size with a unit, log.segment.bytes=1GB, was refused.
  patterns: ['config check wrong\.properties --json > output > 0 > 2(: lost note| > status: "wrong" became "used")$']

- older: bf398504
  script: in-place
  reason: A consumer that had read everything had no lag, if it had never committed in a quiet partition.
  patterns: ['^group describe billing .*\]\.lag(_seconds)?: \[null\] became \[number\]$']
