import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Archives payments with a thread pool, which auto-commit does not wait for. Usage: Pool faulty|fixed */
public class Pool {
    public static void main(String[] args) throws Exception {
        boolean fixed = args[0].equals("fixed");
        var settings = new Properties();
        settings.put("bootstrap.servers", System.getenv("KAFKA_BOOTSTRAP_SERVERS"));
        settings.put("group.id", "service");
        var pool = Executors.newFixedThreadPool(8);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("payments"));
            while (true) {
                var work = new ArrayList<Future<?>>();
                for (var payment : consumer.poll(Duration.ofMillis(100))) {
                    work.add(pool.submit(() -> archive(payment.value())));
                }
                if (fixed) {
                    for (var one : work) {
                        one.get();
                    }
                }
            }
        }
    }

    static Path archive(String payment) throws Exception {
        Thread.sleep(20);
        return Files.writeString(
            Path.of("results.txt"), payment + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    }
}
