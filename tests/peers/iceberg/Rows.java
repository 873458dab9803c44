import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.time.*;
import java.time.format.DateTimeFormatter;
import java.util.*;
import org.apache.iceberg.Table;
import org.apache.iceberg.data.*;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.expressions.*;
import org.apache.iceberg.types.*;
import org.apache.iceberg.util.ByteBuffers;

/** Converts rows to and from the normal form of tests/servers. */
class Rows {
  static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss.SSSSSS");

  static List<Object> read(Table table, JsonNode filters) throws IOException {
    var all = new ArrayList<Object>();
    try (var rows = IcebergGenerics.read(table).where(filter(filters)).build()) {
      for (Record row : rows) {
        var fields = new HashMap<String, Object>(); // a row with deletes also has its position
        table.schema().columns().forEach(c -> fields.put(c.name(), normal(row.getField(c.name()))));
        all.add(fields);
      }
    }
    return all;
  }

  /** A comparison matches no null, as in SQL. */
  static Expression filter(JsonNode filters) {
    Expression all = Expressions.alwaysTrue();
    for (JsonNode f : filters) {
      String column = f.get("Column").asText(), op = f.get("Op").asText();
      Object value = Peer.JSON.convertValue(f.get("Value"), Object.class);
      all = Expressions.and(all, op.equals("null") ? Expressions.isNull(column) : Expressions.notNull(column), switch (op) {
        case "=" -> Expressions.equal(column, value);
        case "!=" -> Expressions.notEqual(column, value);
        case "<" -> Expressions.lessThan(column, value);
        case "<=" -> Expressions.lessThanOrEqual(column, value);
        case ">" -> Expressions.greaterThan(column, value);
        case ">=" -> Expressions.greaterThanOrEqual(column, value);
        case "null", "notnull" -> Expressions.alwaysTrue();
        default -> throw new IllegalArgumentException(op);
      });
    }
    return all;
  }

  static Object normal(Object value) {
    if (value instanceof Record r) {
      var all = new HashMap<String, Object>();
      r.struct().fields().forEach(f -> all.put(f.name(), normal(r.getField(f.name()))));
      return all;
    }
    if (value instanceof Map<?, ?> m) {
      var all = new HashMap<String, Object>();
      m.forEach((k, v) -> all.put(normal(k).toString(), normal(v)));
      return all;
    }
    if (value instanceof List<?> l) return l.stream().map(Rows::normal).toList();
    if (value instanceof Float f) return f.doubleValue();
    if (value instanceof BigDecimal d) return d.toPlainString();
    if (value instanceof ByteBuffer b) return normal(ByteBuffers.toByteArray(b));
    if (value instanceof byte[] b) return HexFormat.of().formatHex(b);
    if (value instanceof LocalTime t) return TIME.format(t);
    if (value instanceof LocalDateTime t) return t.toLocalDate() + "T" + TIME.format(t);
    if (value instanceof OffsetDateTime t) return normal(t.withOffsetSameInstant(ZoneOffset.UTC).toLocalDateTime()) + "Z";
    return value == null || value instanceof Number || value instanceof Boolean ? value : value.toString();
  }

  static Object parse(Type type, JsonNode value) {
    if (value == null || value.isNull()) return null;
    String text = value.asText();
    return switch (type.typeId()) {
      case BOOLEAN -> Boolean.valueOf(text);
      case INTEGER -> Integer.valueOf(text);
      case LONG -> Long.valueOf(text);
      case FLOAT -> Float.valueOf(text);
      case DOUBLE -> Double.valueOf(text);
      case DECIMAL -> new BigDecimal(text);
      case DATE -> LocalDate.parse(text);
      case TIME -> LocalTime.parse(text);
      case TIMESTAMP -> text.endsWith("Z") ? OffsetDateTime.parse(text) : LocalDateTime.parse(text);
      case UUID -> UUID.fromString(text);
      case FIXED -> HexFormat.of().parseHex(text);
      case BINARY -> ByteBuffer.wrap(HexFormat.of().parseHex(text));
      case LIST -> value.valueStream().map(v -> parse(type.asListType().elementType(), v)).toList();
      case MAP -> {
        var all = new HashMap<Object, Object>();
        Types.MapType map = type.asMapType();
        value.forEachEntry((k, v) -> all.put(parse(map.keyType(), Peer.JSON.valueToTree(k)), parse(map.valueType(), v)));
        yield all;
      }
      case STRUCT -> {
        Record row = GenericRecord.create(type.asStructType());
        row.struct().fields().forEach(f -> row.setField(f.name(), parse(f.type(), value.get(f.name()))));
        yield row;
      }
      default -> text;
    };
  }
}
