import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.utility.DockerImageName;

/** Starts the image with each of Java's modules, and runs round-trip with its address. */
public class Modules {
    @SuppressWarnings("deprecation")
    public static void main(String[] args) throws Exception {
        try (var kafka = new KafkaContainer(DockerImageName.parse("troupe-kafka").asCompatibleSubstituteFor("apache/kafka"))) {
            kafka.start();
            roundTrip(kafka.getBootstrapServers());
        }
        var confluent = DockerImageName.parse("troupe-kafka:8.0.0").asCompatibleSubstituteFor("confluentinc/cp-kafka");
        try (var kafka = new ConfluentKafkaContainer(confluent)) {
            kafka.start();
            roundTrip(kafka.getBootstrapServers());
        }
        try (var kafka = new org.testcontainers.containers.KafkaContainer(confluent)) {
            kafka.start();
            roundTrip(kafka.getBootstrapServers().replace("PLAINTEXT://", ""));
        }
    }

    static void roundTrip(String address) throws Exception {
        new ProcessBuilder("round-trip", address).inheritIO().start().waitFor();
    }
}
