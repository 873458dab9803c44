import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The driver of Java's client. main.go describes its roles and its output. */
public class Driver {
    private static final Duration POLL = Duration.ofMillis(500);
    private final Map<String, Object> settings = new HashMap<>();
    private volatile boolean stopping;

    void main(String[] args) throws Exception {
        String role = args[0], name = args[2];
        settings.put("bootstrap.servers", args[1]);
        Thread main = Thread.currentThread();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> {
            stopping = true;
            try {
                main.join();
            } catch (InterruptedException _) {
                Thread.currentThread().interrupt();
            }
        }));
        switch (role) {
            case "produce" -> produce(name);
            case "work", "fail" -> work(role.equals("fail"), name);
            default -> consume(role, name);
        }
    }

    private void produce(String topic) {
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (String line; (line = IO.readln()) != null; ) {
                String[] fields = line.split(" ");
                String key = fields[0], value = fields[1].equals("-") ? null : fields[1];
                Long timestamp = fields[2].equals("0") ? null : Long.valueOf(fields[2]);
                producer.send(new ProducerRecord<>(topic, null, timestamp, key, value),
                        (_, error) -> IO.println(error == null ? "ack " + key : "error " + error));
            }
        }
    }

    private void consume(String role, String name) throws IOException, InterruptedException {
        if (!role.equals("assign")) settings.put("group.id", name);
        if (role.equals("watch") || role.equals("match")) settings.put("metadata.max.age.ms", 5000);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            switch (role) {
                case "assign" -> consumer.assign(List.of(new TopicPartition(name, 0)));
                case "match" -> consumer.subscribe(Pattern.compile(name + ".*"));
                default -> consumer.subscribe(List.of(name));
            }
            while (!stopping) {
                try {
                    for (var record : consumer.poll(POLL)) {
                        IO.println("record " + record.value());
                        if (record.value().equals("busy")) System.in.readAllBytes();
                    }
                } catch (KafkaException error) {
                    IO.println("error " + error + ": " + error.getCause());
                    Thread.sleep(POLL);
                }
            }
        }
    }

    private void work(boolean fails, String name) {
        settings.put("group.id", name);
        if (fails) settings.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            while (!stopping) {
                for (var record : consumer.poll(POLL)) {
                    IO.println("record " + record.value());
                    if (fails) consumer.acknowledge(record, AcknowledgeType.RELEASE);
                }
            }
        }
    }
}
