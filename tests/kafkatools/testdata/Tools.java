import java.io.*;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.common.utils.*; // has Exit up to 4.3
import org.apache.kafka.common.utils.internals.*;

/**
 * Runs Kafka's tools one after the other in one JVM. A request is a line with the class, the input
 * and the arguments, each in Base64. The response has the exit code and the output.
 */
public class Tools {
    static volatile CompletableFuture<Integer> code;
    static final List<Runnable> hooks = new CopyOnWriteArrayList<>();

    public static void main(String[] unused) throws Exception {
        BufferedReader requests = new BufferedReader(new InputStreamReader(System.in));
        PrintStream responses = System.out;
        // An exit must not return, and the tools would catch an exception. So its thread waits for ever.
        Exit.setExitProcedure((status, message) -> {
            code.complete(status);
            new CompletableFuture<Void>().join();
        });
        Exit.setShutdownHookAdder((name, hook) -> {
            if (name.startsWith("producer")) hooks.add(hook);
        });
        for (String line; (line = requests.readLine()) != null; ) {
            List<byte[]> fields = Arrays.stream(line.split(" ", -1)).map(Base64.getDecoder()::decode).toList();
            String[] texts = fields.stream().map(f -> new String(f, StandardCharsets.UTF_8)).toArray(String[]::new);
            ByteArrayOutputStream out = new ByteArrayOutputStream();
            System.setIn(new ByteArrayInputStream(fields.get(1)));
            System.setOut(new PrintStream(out, true, StandardCharsets.UTF_8));
            code = new CompletableFuture<>();
            new Thread(() -> run(texts[0], Arrays.copyOfRange(texts, 2, texts.length))).start();
            int status = code.get();
            hooks.forEach(Runnable::run);
            hooks.clear();
            responses.println(status + " " + Base64.getEncoder().encodeToString(out.toByteArray()));
        }
        Runtime.getRuntime().halt(0);
    }

    static void run(String tool, String[] args) {
        try {
            Class.forName(tool).getMethod("main", String[].class).invoke(null, (Object) args);
            code.complete(0);
        } catch (Throwable e) {
            e.printStackTrace();
            code.complete(1);
        }
    }
}
