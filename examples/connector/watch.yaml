connector.class: Watch
url: http://localhost:9644/readyz
topic: readiness
poll.interval.ms: 1s
value.converter: StringConverter
