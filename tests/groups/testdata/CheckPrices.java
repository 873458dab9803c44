import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Produced;

/** Fails for each item of a record that is no number. It runs until its input ends. */
public class CheckPrices {
    public static void main(String[] settings) throws Exception {
        Properties properties = new Properties();
        for (String setting : settings) {
            String[] parts = setting.split("=", 2);
            properties.put(parts[0], parts[1]);
        }
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream("prices", Consumed.with(Serdes.String(), Serdes.String()))
            .flatMapValues(value -> java.util.List.of(value.split(",")))
            .mapValues(item -> Integer.valueOf(item))
            .to("checked", Produced.with(Serdes.String(), Serdes.Integer()));
        try (KafkaStreams streams = new KafkaStreams(builder.build(), properties)) {
            streams.start();
            System.in.readAllBytes();
        }
    }
}
