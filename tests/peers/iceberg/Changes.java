import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.util.*;
import org.apache.iceberg.*;
import org.apache.iceberg.data.*;
import org.apache.iceberg.data.Record;
import org.apache.iceberg.deletes.PositionDelete;
import org.apache.iceberg.exceptions.*;
import org.apache.iceberg.expressions.Expression;
import org.apache.iceberg.io.*;
import org.apache.iceberg.types.TypeUtil;

/** Changes a table as Spark or Trino would. */
class Changes {
  static OutputFileFactory names(Table table) { return OutputFileFactory.builderFor(table, 0, 0).build(); }

  static List<DataFile> write(Table table, List<Record> rows) throws IOException {
    var writer = new FanoutDataWriter<>(new GenericFileWriterFactory.Builder(table).build(), names(table), table.io(), Long.MAX_VALUE);
    var key = new PartitionKey(table.spec(), table.schema());
    var wrapper = new InternalRecordWrapper(table.schema().asStruct());
    for (Record row : rows) {
      key.partition(wrapper.wrap(row));
      writer.write(row, table.spec(), key);
    }
    writer.close();
    return writer.result().dataFiles();
  }

  static void append(Table table, JsonNode texts) throws IOException {
    var rows = new ArrayList<Record>();
    for (JsonNode text : texts) rows.add((Record) Rows.parse(table.schema().asStruct(), Peer.JSON.readTree(text.asText())));
    AppendFiles append = table.newAppend();
    write(table, rows).forEach(append::appendFile);
    append.commit();
  }

  static Map<String, DataFile> files(Table table) throws IOException {
    var all = new HashMap<String, DataFile>();
    try (var tasks = table.newScan().planFiles()) {
      tasks.forEach(task -> all.put(task.file().location(), task.file()));
    }
    return all;
  }

  static void delete(Table table, Expression filter) throws IOException {
    var files = files(table);
    var writer = new FanoutPositionOnlyDeleteWriter<>(new GenericFileWriterFactory.Builder(table).build(), names(table), table.io(), Long.MAX_VALUE);
    Schema schema = TypeUtil.join(table.schema(), new Schema(MetadataColumns.FILE_PATH, MetadataColumns.ROW_POSITION));
    try (var rows = IcebergGenerics.read(table).project(schema).where(filter).build()) {
      for (Record row : rows) {
        DataFile file = files.get(row.getField("_file").toString());
        writer.write(PositionDelete.<Record>create().set(file.location(), (Long) row.getField("_pos")), table.specs().get(file.specId()), file.partition());
      }
    }
    writer.close();
    RowDelta delta = table.newRowDelta().validateFromSnapshot(table.currentSnapshot().snapshotId());
    writer.result().deleteFiles().forEach(delta::addDeletes);
    delta.validateDataFilesExist(writer.result().referencedDataFiles()).commit();
  }

  static void deleteByEquality(Table table, String column, JsonNode value) throws IOException {
    Schema schema = table.schema().select(column);
    var writer = new GenericFileWriterFactory.Builder(table).equalityDeleteRowSchema(schema)
        .equalityFieldIds(new int[] {schema.findField(column).fieldId()}).build()
        .newEqualityDeleteWriter(names(table).newOutputFile(), table.spec(), null);
    writer.write(GenericRecord.create(schema).copy(column, Rows.parse(schema.findType(column), value)));
    writer.close();
    table.newRowDelta().addDeletes(writer.toDeleteFile()).commit();
  }

  /** Reverses the rows, so that old positions are wrong. Delete files stay, as after Spark's rewrite. */
  static boolean rewrite(Table table) throws IOException {
    Snapshot start = table.currentSnapshot();
    try {
      var files = files(table);
      if (files.isEmpty()) return false;
      var rows = new LinkedList<Record>();
      try (var read = IcebergGenerics.read(table).build()) {
        read.forEach(rows::addFirst);
      }
      RewriteFiles rewrite = table.newRewrite().validateFromSnapshot(start.snapshotId()).dataSequenceNumber(start.sequenceNumber());
      files.values().forEach(rewrite::deleteFile);
      write(table, rows).forEach(rewrite::addFile);
      rewrite.commit();
      return true;
    } catch (ValidationException | CommitFailedException | NotFoundException e) {
      table.refresh();
      if (!(e instanceof CommitFailedException) && table.currentSnapshot().snapshotId() == start.snapshotId()) throw e;
      return false;
    }
  }

  static void expire(Table table) {
    for (int attempt = 1; ; attempt++) {
      try {
        table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).retainLast(1).commit();
        return;
      } catch (CommitFailedException e) {
        if (attempt == 10) throw e;
      }
    }
  }
}
