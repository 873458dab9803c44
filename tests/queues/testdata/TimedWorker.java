import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The same as timed_worker.py. */
public class TimedWorker {
    public static void main(String[] args) throws InterruptedException {
        int jobs = Integer.parseInt(args[3]), millis = Integer.parseInt(args[4]), done = 0;
        long began = 0;
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[2],
                "share.acknowledgement.mode", "explicit", "share.acquire.mode", "record_limit",
                "max.poll.records", args[5], "fetch.max.wait.ms", args[6]);
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[1]));
            while (done < jobs) {
                for (var job : consumer.poll(Duration.ofSeconds(1))) {
                    if (job.deliveryCount().orElseThrow() != 1) {
                        throw new IllegalStateException("offset " + job.offset() + ": repeated");
                    }
                    if (millis > 0) {
                        Thread.sleep(millis);
                    }
                    consumer.acknowledge(job, AcknowledgeType.ACCEPT);
                    if (++done == jobs / 5) {
                        began = System.nanoTime();
                    }
                }
                consumer.commitSync();
            }
            System.out.println((done - jobs / 5) * 1e9 / (System.nanoTime() - began));
        }
    }
}
