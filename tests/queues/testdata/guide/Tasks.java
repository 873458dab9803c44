import java.io.File;
import java.time.Instant;
import java.time.temporal.ChronoUnit;

/** The handler for the guide's worker. fleet_test.go describes its jobs and its output. */
class Tasks {
    static void report(String event, String name) {
        System.out.println(event + " " + name + " " + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()));
    }

    static void run(String job) throws InterruptedException {
        String[] fields = job.split(" ");
        String name = fields[0];
        report("begin", name);
        if (name.startsWith("kills")) {
            Runtime.getRuntime().halt(9);
        }
        if (name.startsWith("raises") || System.currentTimeMillis() < new File("outage").lastModified()) {
            report("failed", name);
            throw new IllegalStateException("the database is away");
        }
        try {
            Thread.sleep(Long.parseLong(fields[1]));
        } catch (InterruptedException e) {
            report("interrupted", name);
            throw e;
        }
        report("done", name);
    }
}
