import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.*;
import java.net.InetSocketAddress;
import java.util.*;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.*;
import org.apache.iceberg.aws.s3.S3FileIO;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.hadoop.HadoopTables;
import org.apache.iceberg.io.*;
import org.apache.iceberg.jdbc.JdbcCatalog;
import org.apache.iceberg.rest.*;
import org.apache.iceberg.transforms.Transforms;
import org.apache.iceberg.types.Types;
import org.eclipse.jetty.ee10.servlet.*;
import org.eclipse.jetty.server.Server;

/** Serves Apache's REST catalog, and runs one command for each line of its input. */
public class Peer {
  static final ObjectMapper JSON = new ObjectMapper();
  static final JdbcCatalog CATALOG = new JdbcCatalog();

  /** Unlike Hadoop's, it starts no process for each file. */
  public static class LocalIO implements FileIO {
    static File file(String location) { return new File(location.replaceFirst("^file:", "")); }
    public InputFile newInputFile(String location) {
      InputFile local = Files.localInput(file(location));
      return new InputFile() {
        public long getLength() { return local.getLength(); }
        public SeekableInputStream newStream() { return local.newStream(); }
        public String location() { return location; }
        public boolean exists() { return local.exists(); }
      };
    }
    public OutputFile newOutputFile(String location) { return Files.localOutput(file(location)); }
    public void deleteFile(String location) { file(location).delete(); }
    public Map<String, String> properties() { return Map.of(); }
  }

  /** Takes the port, and the catalog's properties as JSON. */
  public static void main(String[] arguments) throws Exception {
    Map<String, String> properties = texts(JSON.readTree(arguments[1]));
    properties.put("io-impl", (properties.containsKey("s3.endpoint") ? S3FileIO.class : LocalIO.class).getName());
    properties.putAll(Map.of("uri", "jdbc:sqlite::memory:", "clients", "1", "jdbc.strict-mode", "true", "jdbc.schema-version", "V1"));
    CATALOG.initialize("test", properties);
    var handler = new ServletContextHandler();
    handler.addServlet(new ServletHolder(new RESTCatalogServlet(new RESTCatalogAdapter(CATALOG))), "/*");
    handler.getServletHandler().setDecodeAmbiguousURIs(true);
    var server = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])));
    // Jetty refuses the separator of nested namespaces by default.
    server.getConnectors()[0].getConnectionFactory(org.eclipse.jetty.server.HttpConnectionFactory.class)
        .getHttpConfiguration().setUriCompliance(org.eclipse.jetty.http.UriCompliance.UNSAFE);
    server.setHandler(handler);
    server.start();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      Object response;
      try {
        response = Map.of("rows", run(JSON.readTree(line)));
      } catch (Exception | LinkageError e) {
        var trace = new StringWriter();
        e.printStackTrace(new PrintWriter(trace));
        response = Map.of("error", trace.toString());
      }
      System.out.println(JSON.writeValueAsString(response));
    }
    System.exit(0);
  }

  static Map<String, String> texts(JsonNode object) {
    var all = new HashMap<String, String>();
    object.properties().forEach(p -> all.put(p.getKey(), p.getValue().asText()));
    return all;
  }

  static HadoopTables directories() {
    var c = new Configuration(false);
    c.set("fs.file.impl", "org.apache.hadoop.fs.RawLocalFileSystem");
    return new HadoopTables(c);
  }

  static List<?> run(JsonNode request) throws IOException {
    String name = request.get("table").asText(), command = request.get("command").asText();
    JsonNode a = request.get("arguments");
    switch (command) {
      case "ping" -> {}
      case "sign" -> { return List.of(Signatures.of(name, a)); }
      case "create" -> create(name, a);
      case "drop" -> CATALOG.dropTable(TableIdentifier.parse(name), false);
      default -> {
        return run(command, name.startsWith("/") ? directories().load(name) : CATALOG.loadTable(TableIdentifier.parse(name)), a);
      }
    }
    return List.of();
  }

  static void create(String name, JsonNode a) {
    Schema schema = SchemaParser.fromJson(a.get(0).asText());
    var spec = a.get(1).asText().isEmpty() ? PartitionSpec.unpartitioned() : PartitionSpecParser.fromJson(schema, a.get(1).asText());
    if (name.startsWith("/")) {
      directories().create(schema, spec, texts(a.get(2)), name);
      return;
    }
    var id = TableIdentifier.parse(name);
    if (!CATALOG.namespaceExists(id.namespace())) CATALOG.createNamespace(id.namespace());
    CATALOG.createTable(id, schema, spec, texts(a.get(2)));
  }

  static List<?> run(String command, Table table, JsonNode a) throws IOException {
    String first = a.path(0).asText(), second = a.path(1).asText();
    TableMetadata metadata = ((BaseTable) table).operations().current();
    switch (command) {
      case "read" -> { return Rows.read(table, a.get(0)); }
      case "locate" -> { return List.of(metadata.metadataFileLocation()); }
      case "metadata" -> { return List.of(JSON.readTree(TableMetadataParser.toJson(metadata))); }
      case "rewrite" -> { return List.of(Changes.rewrite(table)); }
      case "addColumn" -> table.updateSchema().addColumn(first, Types.fromPrimitiveString(second)).commit();
      case "renameColumn" -> table.updateSchema().renameColumn(first, second).commit();
      case "dropColumn" -> table.updateSchema().deleteColumn(first).commit();
      case "addPartitionField" -> table.updateSpec().addField(Expressions.transform(first, Transforms.fromString(second))).commit();
      case "setProperty" -> table.updateProperties().set(first, second).commit();
      case "append" -> Changes.append(table, a.get(0));
      case "delete" -> Changes.delete(table, Rows.filter(a.get(0)));
      case "deleteByEquality" -> Changes.deleteByEquality(table, first, a.get(1));
      case "expire" -> Changes.expire(table);
      default -> throw new IllegalArgumentException(command);
    }
    return List.of();
  }
}
