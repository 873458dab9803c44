# Wrong results of the last release that this checkout does not repeat. The patterns are regular
# expressions for the lines that the test prints. Keep them narrow: each excuses every line that it matches.

- script: chart
  reason: The operator's pod mounted the nodes' private key, although it logs in at their private listener.
  patterns:
    - 'chart -f certificates\.yaml .*/troupe-operator .* args: lost "--(cert|key)=/etc/troupe/client/tls\.(crt|key)"$'
    - 'chart -f certificates\.yaml .*/troupe-operator .* (volumeMounts|volumes): lost client$'

- script: names
  reason: The reference had the unsafe defaults of upgraded clusters, and an edition hid a queue's rules.
  patterns:
    - 'Brokers (changed\.password\.disconnect|deleted\.user\.disconnect|mirror\.login\.encryption)\.enable > default: "false" became "true"$'
    - 'Brokers deleted\.topic\.retention\.ms > default: "0" became "86400000"$'
    - 'Brokers sasl\.oauthbearer\.allow\.unsigned\.tokens > default: "null" became "false"$'
    - 'output: lost Groups share\.edition$'

- script: names
  reason: Producers dropped their records for a deleted topic, and consume printed aborted records.
  patterns:
    - 'output: lost Brokers deleted\.topic\.auto\.create\.enable$'
    - 'troupe consume --read-committed: "" became "true"$'

- script: names
  reason: NATS and metrics were open beside a secured listener, and tokens of any issuer logged in.
  patterns:
    - 'Brokers (http|nats)\.security\.protocol > default: "PLAINTEXT" became "null"$'
    - 'Brokers sasl\.oauthbearer\.allow\.unverified\.issuer > default: "true" became "false"$'

- script: jobs
  reason: An edition hid a queue's rules, which are ordinary settings now.
  patterns:
    - 'troupe queue describe .* > settings: lost share\.edition$'

- script: queues
  reason: An edition hid a queue's rules, which are ordinary settings now.
  patterns:
    - 'troupe queue describe .* > settings: lost share\.edition$'

- script: queues
  reason: A share group without settings dropped failed jobs, and ran aborted ones.
  patterns:
    - 'troupe queue describe failing plain .* > share\.isolation\.level: "read_uncommitted" became "read_committed"$'
    - 'troupe queue describe failing plain .* > errors\.deadletterqueue\.copy\.record\.enable: "false" became "true"$'
    - 'troupe queue describe failing plain .* > errors\.deadletterqueue\.topic\.name: "" became "dlq\.plain"$'

- script: in-place
  reason: An edition hid a queue's rules, which are ordinary settings now.
  patterns:
    - '^queue describe mail .*\.settings\.share\.edition: \[text\] became \[\]$'

- script: sources
  reason: Editions and their settings kept a connector's lossy defaults.
  patterns:
    - 'connect plugins PostgresSink .*: lost (interval\.seconds|troupe\.edition)$'
    - 'connect plugins PostgresSink .* > (rename\.check|tables\.merge) > type: "STRING" became "BOOLEAN"$'

- script: sinks
  reason: Under Java's names, 2.5 was stored as 2, the key "007" replaced the row 7, and texts were cut or guessed.
  patterns:
    - 'consume bad-(debezium|stock) .*: gained \{"payload":\{"id":"(007|8|9|11)",'
    - 'consume bad-texts .*: gained \{"payload":\{"id":[345],'
    - "'table (debezium|stock) order by 1'.*: (lost (7\\|99|8\\|2|9\\|1|11\\|.N)|gained 7\\|1)\\|[0-9.]+$"
    - "'table texts order by 1'.*: lost [345]\\|"
    - 'connect run sinks\.yaml .* > (debezium|stock) > (records: 6 became 2|skipped: 4 became 8)$'
    - 'connect run sinks\.yaml .* > texts > (records: 5 became 2|skipped: 1 became 4)$'
