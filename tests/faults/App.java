import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Does with the Java client what app.py does with librdkafka, with the same arguments and output. */
public class App {
    public static void main(String[] args) throws InterruptedException {
        String bootstrap = args[0], topic = args[1];
        int partitions = Integer.parseInt(args[2]), me = Integer.parseInt(args[3]), pace = Integer.parseInt(args[4]);
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", bootstrap));
        for (int i = 5; i < args.length; i++) {
            String[] setting = args[i].split("=");
            settings.put(setting[0], setting[1]);
        }
        new Thread(() -> consume(new HashMap<>(settings), topic, topic + "-" + me)).start();
        Thread stdin = new Thread(App::readInput);
        stdin.start();
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            for (long next = 0; stdin.isAlive(); next++) {
                for (int p = 0; p < partitions; p++) {
                    long number = next, sent = System.nanoTime();
                    byte[] value = ByteBuffer.allocate(116).putInt(me).putInt(p).putLong(number).array();
                    producer.send(new ProducerRecord<>(topic, p, null, value), (at, error) -> System.out.println(
                        error != null ? "failed " + error
                        : "ack " + at.partition() + " " + at.offset() + " " + number + " " + (System.nanoTime() - sent)));
                }
                Thread.sleep(pace);
            }
        }
        System.out.println("flushed");
    }

    static void consume(Map<String, Object> settings, String topic, String group) {
        settings.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest"));
        try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (true) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    System.out.println("got " + record.partition() + " " + record.offset());
                }
            }
        }
    }

    static void readInput() {
        try {
            System.in.readAllBytes();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
