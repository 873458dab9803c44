import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.spark.sql.SparkSession;

/** Runs a statement of Spark SQL for each line of its input. System properties configure Spark. */
public class Statements {
  public static void main(String[] arguments) throws Exception {
    var output = System.out;
    System.setOut(System.err);
    var json = new ObjectMapper();
    var spark = SparkSession.builder().getOrCreate();
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      try {
        var rows = spark.sql(json.readTree(line).get("table").asText()).toJSON().collectAsList();
        output.println("{\"rows\":[" + String.join(",", rows) + "]}");
      } catch (Exception e) {
        output.println(json.writeValueAsString(Map.of("error", e.toString())));
      }
    }
    System.exit(0);
  }
}
