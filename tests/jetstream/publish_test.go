//go:build integration

package jetstream

import "testing"

func TestHeadersOfPublishes(t *testing.T) {
	runScripts(t, map[string]string{
		"empty values": `
			create S "subjects":["s.*"]
			publish s.a 0 Nats-Msg-Id=a => 1
			publish s.a 0 Nats-Expected-Stream=|Nats-Expected-Last-Msg-Id=|Nats-Rollup=|Nats-TTL= => 2
			publish s.a 0 Nats-Expected-Last-Subject-Sequence=2|Nats-Expected-Last-Subject-Sequence-Subject= => 3
			publish s.a 0 Nats-Expected-Last-Subject-Sequence-Subject=|Nats-Schedule=|Nats-Scheduler=|Nats-Stream-Source= => 4`,
		"the first value counts": `
			create S "subjects":["s.*"]
			publish s.a 0 Nats-Msg-Id=a|Nats-Msg-Id=b => 1
			publish s.a 0 Nats-Msg-Id=a|Nats-Msg-Id=c => 1
			publish s.a 0 Nats-Expected-Last-Sequence=1|Nats-Expected-Last-Sequence=7 => 2`,
		"no number is expected": `
			create S "subjects":["s.*"],"allow_atomic":true
			publish s.a 0 Nats-Expected-Last-Sequence=x => error 10071
			publish s.a 0 Nats-Expected-Last-Subject-Sequence=-1 => error 10071
			publish s.a 0 Nats-Batch-Id=b|Nats-Batch-Sequence=1|Nats-Batch-Commit=1|Nats-Expected-Last-Sequence=x => error 10071`,
		"expectations of a filter": `
			create S "subjects":["s.*"]
			publish s.a 0 ` + expectsNone + ` & s.b 0 ` + expectsNone + ` & s.c 0 ` + expectsNone + ` => 1 & error 10071 & error 10071`,
		"expectations after a removal": `
			create S "subjects":["s.*"],"allow_rollup_hdrs":true,"max_msgs":2
			publish s.a 0 => 1
			publish s.b 0 Nats-Rollup=all & s.a 0 Nats-Expected-Last-Subject-Sequence=1 => 2 & error 10071
			publish s.c 0 & s.c 0 & s.b 0 Nats-Expected-Last-Subject-Sequence=2 => 3 & 4 & error 10071`,
		"capitals": `
			create S "subjects":["s.*"],"allow_rollup_hdrs":true,"allow_msg_ttl":true
			publish s.a 0 Nats-TTL=NEVER & s.b 0 & s.a 0 Nats-Rollup=SUB => 1 & 2 & 3
			messages S => 2:s.b 3:s.a`,
	})
}

const expectsNone = "Nats-Expected-Last-Subject-Sequence=0|Nats-Expected-Last-Subject-Sequence-Subject=s.*"

func TestFullStreams(t *testing.T) {
	runScripts(t, map[string]string{
		"a larger value displaces no other": `
			create S "subjects":["s.*"],"discard":"new","max_bytes":300,"max_msgs_per_subject":1
			publish s.a 100 & s.b 100 => 1 & 2
			publish s.b 200 => error 10077
			publish s.b 100 & s.b 10 & s.a 150 & s.b 100 => 3 & 4 & error 10077 & error 10077
			messages S => 1:s.a 4:s.b`,
		"a roll-up makes room": `
			create S "subjects":["s.*"],"discard":"new","discard_new_per_subject":true,"max_msgs_per_subject":1,"allow_rollup_hdrs":true
			publish s.a 0 & s.a 0 & s.a 0 Nats-Rollup=sub => 1 & error 10077 & 2
			messages S => 2:s.a`,
	})
}

func TestTimesToLive(t *testing.T) {
	runScripts(t, map[string]string{
		"never": `
			create S "subjects":["s.*"],"allow_msg_ttl":true,"max_age":200000000
			publish s.a 0 & s.b 0 Nats-TTL=never & s.c 0 Nats-TTL=1h & s.d 0 Nats-TTL=never => 1 & 2 & 3 & 4
			messages S => 2:s.b 4:s.d`,
		"no shorter than a marker's": `
			create S "subjects":["s.*"],"subject_delete_marker_ttl":3600000000000
			publish s.a 0 Nats-TTL=1s => 1
			sleep 1500ms
			messages S => 1:s.a`,
		"a deleted key gets a marker": `
			create S "subjects":["s.*"],"subject_delete_marker_ttl":3600000000000,"max_msgs_per_subject":1
			publish s.a 0 KV-Operation=PURGE|Nats-TTL=1s & s.b 0 KV-Operation=DEL|Nats-TTL=1s => 1 & 2
			messages S => 3:s.b`,
	})
}

func TestSchedules(t *testing.T) {
	const create = `create S "subjects":["s.*"],"allow_msg_schedules":true` + "\n"
	runScripts(t, map[string]string{
		"mistakes": create + `publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=0 0 0 30 2 * => error 10189
			publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=TZ=UTC => error 10189
			publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=CRON_TZ=UTC 0 0 0 * * * => error 10189
			publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=@daily|Nats-Schedule-Time-Zone=Nowhere => error 10223
			publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=@daily|Nats-Schedule-Time-Zone=Europe/Berlin => 1`,
		"another message ends one": create + `publish s.a 0 Nats-Schedule-Target=s.b|Nats-Schedule=@every 2s & s.a 0 => 1 & 2
			sleep 3s
			messages S => 1:s.a 2:s.a`,
	})
}

func TestCopies(t *testing.T) {
	const origin = `create A "subjects":["a.*"],"allow_rollup_hdrs":true` + "\n"
	runScripts(t, map[string]string{
		"a roll-up needs permission": origin + `create S "subjects":["s"],"sources":[{"name":"A"}]
			publish s 0 => 1
			publish a.a 0 Nats-Rollup=all => 1
			messages S => 1:s 2:a.a`,
		"a full stream waits": origin + `create S "sources":[{"name":"A"}],"retention":"workqueue","discard":"new","max_msgs":2
			publish a.a 0 & a.b 0 & a.c 0 => 1 & 2 & 3
			messages S => 1:a.a 2:a.b
			api STREAM.MSG.DELETE.S {"seq":2}
			messages S => 1:a.a 3:a.c`,
		"duplicates are left out": origin + `create S "subjects":["s"],"sources":[{"name":"A"}],"duplicate_window":60000000000
			publish s 0 Nats-Msg-Id=x => 1
			publish a.a 0 Nats-Msg-Id=x & a.b 0 Nats-Msg-Id=y|Nats-Expected-Stream=A => 1 & 2
			messages S => 1:s 2:a.b
			header S 2 Nats-Expected-Stream =>`,
		"the stream's transform applies": origin + `create S "sources":[{"name":"A"}],"subject_transform":{"src":"a.*","dest":"b.{{wildcard(1)}}"}
			publish a.a 0 => 1
			messages S => 1:b.a`,
		"age counts from the copy": origin + `publish a.a 0 => 1
			sleep 3s
			create S "sources":[{"name":"A"}],"max_age":3000000000
			sleep 500ms
			messages S => 1:a.a`,
		"a mirror keeps gaps": `create A "subjects":["a.*"],"first_seq":5000000000
			publish a.a 0 & a.b 0 & a.a 0 => 5000000000 & 5000000001 & 5000000002
			create M "mirror":{"name":"A","filter_subject":"a.a"}
			messages M => 5000000000:a.a 5000000002:a.a`,
	})
}

func TestConsumers(t *testing.T) {
	const create = `create S "subjects":["s.*"]` + "\n"
	runScripts(t, map[string]string{
		"payloads that are left out do not count": create + `consumer S "ack_policy":"explicit","headers_only":true
			publish s.a 5000 & s.a 5000 => 1 & 2
			pending S => 2
			pull S {"batch":3,"max_bytes":500,"no_wait":true} => 1 2 status 404`,
		"a purge moves the position": create + `consumer S "ack_policy":"explicit"
			publish s.a 0 & s.a 0 & s.a 0 => 1 & 2 & 3
			api STREAM.PURGE.S {"seq":3}
			position S => 2 2
			api STREAM.PURGE.S
			position S => 3 3`,
	})
}
