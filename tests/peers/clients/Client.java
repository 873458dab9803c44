import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Properties;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Java's producer and consumer at their defaults. load/client.go describes the commands. */
public final class Client {
    private static final int KEYS = 100_000;
    private static final long SECOND = 1_000_000_000L;
    private static final long PATIENCE = 60 * SECOND;

    private final String topic;
    private final KafkaProducer<String, byte[]> producer;
    private final KafkaConsumer<String, byte[]> consumer;
    private final Thread reader = new Thread(this::read);
    private final Random random = new Random(1);
    /** A value begins with the time at which it was due, and with its number. */
    private final ByteBuffer value;
    private int sent;
    private final AtomicInteger acked = new AtomicInteger();
    private final Callback onAck = (metadata, error) -> {
        if (error == null) {
            acked.incrementAndGet();
        } else {
            System.err.println(error);
        }
    };

    // The object's lock guards the remaining fields.
    private final BitSet seen = new BitSet();
    private int received;
    private int doubled;
    /** The microseconds of each record, from the number first on. */
    private int[] latencies = {};
    private int first;

    private Client(String[] words) {
        topic = words[1];
        value = ByteBuffer.allocate(Integer.parseInt(words[2]));
        random.nextBytes(value.array());
        var settings = new Properties();
        for (int i = 3; i < words.length; i += 2) {
            settings.put(words[i], words[i + 1]);
        }
        producer = new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer());
        settings.put("group.id", topic);
        settings.put("auto.offset.reset", "earliest");
        consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new ByteArrayDeserializer());
        reader.start();
    }

    private void read() {
        consumer.subscribe(List.of(topic));
        try {
            while (true) {
                count(consumer.poll(Duration.ofMillis(100)));
            }
        } catch (WakeupException closing) {
            consumer.close();
        }
    }

    private synchronized void count(ConsumerRecords<String, byte[]> records) {
        long now = System.nanoTime();
        for (var record : records) {
            var stamp = ByteBuffer.wrap(record.value());
            int number = stamp.getInt(8);
            if (seen.get(number)) {
                doubled++;
                continue;
            }
            seen.set(number);
            received++;
            if (number >= first && number - first < latencies.length) {
                latencies[number - first] = (int) ((now - stamp.getLong(0)) / 1000);
            }
        }
    }

    private void sendAt(long due) {
        while (System.nanoTime() < due) {
            LockSupport.parkNanos(due - System.nanoTime());
        }
        value.putLong(0, due).putInt(8, sent++);
        // The producer has copied the value when send returns.
        producer.send(new ProducerRecord<>(topic, "key-" + random.nextInt(KEYS), value.array()), onAck);
    }

    private String send(long rate, long millis) throws InterruptedException {
        int count = (int) (rate * millis / 1000);
        synchronized (this) {
            first = sent;
            latencies = new int[count];
        }
        long start = System.nanoTime();
        for (int i = 0; i < count; i++) {
            sendAt(start + i * SECOND / rate);
        }
        while (rate == 0 && System.nanoTime() - start < millis * 1_000_000) {
            sendAt(start);
        }
        return drain();
    }

    private synchronized String drain() throws InterruptedException {
        long start = System.nanoTime();
        while (Math.min(acked.get(), received) < sent && System.nanoTime() - start < PATIENCE) {
            wait(2);
        }
        return "{\"sent\":" + sent + ",\"acked\":" + acked + ",\"received\":" + received
            + ",\"doubled\":" + doubled + ",\"latencies\":" + Arrays.toString(latencies) + "}";
    }

    private void close() throws InterruptedException {
        consumer.wakeup();
        producer.close(Duration.ofSeconds(1));
        reader.join();
    }

    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        PrintStream answers = System.out;
        System.setOut(System.err);
        var commands = new BufferedReader(new InputStreamReader(System.in));
        Client client = null;
        for (String line = commands.readLine(); line != null; line = commands.readLine()) {
            String[] words = line.split("\t");
            String answer = "{}";
            switch (words[0]) {
                case "open" -> client = new Client(words);
                case "send" -> answer = client.send(Long.parseLong(words[1]), Long.parseLong(words[2]));
                case "close" -> client.close();
                default -> throw new IllegalArgumentException(words[0]);
            }
            answers.println(answer);
        }
        System.exit(0);
    }
}
