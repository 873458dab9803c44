import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A share consumer for clients_test.go. Its arguments are a broker, a topic, a group and the number of deliveries. */
public class Worker {
    public static void main(String[] args) {
        // The urgent records fill a poll. One with room would take the next response too, and sort both by offset.
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[2], "share.acknowledgement.mode", "explicit",
                "max.poll.records", 3);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            for (int left = Integer.parseInt(args[3]); left > 0; ) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    int count = record.deliveryCount().orElseThrow();
                    System.out.println(record.offset() + "#" + count + " " + System.currentTimeMillis());
                    consumer.acknowledge(record, outcome(record.value(), count));
                    left--;
                }
                consumer.commitSync().values().forEach(failure -> failure.ifPresent(e -> {
                    throw e;
                }));
            }
        }
    }

    private static AcknowledgeType outcome(String value, int count) {
        if (value.equals("reject")) {
            return AcknowledgeType.REJECT;
        }
        return value.equals("retry") && count == 1 ? AcknowledgeType.RELEASE : AcknowledgeType.ACCEPT;
    }
}
