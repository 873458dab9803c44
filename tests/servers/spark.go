package servers

import (
	"path/filepath"
	"strings"
	"testing"
)

// Spark is a local session of Spark SQL, whose default catalog has Iceberg tables.
type Spark struct{ peer *linePeer }

// StartSpark takes a connector's settings for a REST catalog, such as [Iceberg.Settings]. Spark
// starts with its first statement, and ends with the test.
func StartSpark(t *testing.T, catalog []string) *Spark {
	t.Helper()
	tools, dir := filepath.Dir(installed(t, "troupe-suites/spark/sources")), t.TempDir()
	arguments := append(smallJava(dir), "-cp", tools+"/classes:"+tools+"/lib/*")
	// On Java 25, Netty avoids the unsafe buffers that Iceberg's Arrow needs, unless they are allowed.
	arguments = append(arguments, "--sun-misc-unsafe-memory-access=allow")
	for name := range strings.FieldsSeq("java.lang java.lang.invoke java.nio java.util sun.nio.ch sun.util.calendar") {
		arguments = append(arguments, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	for _, setting := range []string{"master=local[1]", "app.name=test", "ui.enabled=false", "log.level=WARN",
		"driver.host=127.0.0.1", "driver.bindAddress=127.0.0.1", "sql.warehouse.dir=" + dir,
		"sql.shuffle.partitions=1", "sql.jsonGenerator.ignoreNullFields=false", "sql.defaultCatalog=iceberg",
		"sql.extensions=org.apache.iceberg.spark.extensions.IcebergSparkSessionExtensions",
		"sql.catalog.iceberg=org.apache.iceberg.spark.SparkCatalog", "sql.catalog.iceberg.cache-enabled=false"} {
		arguments = append(arguments, "-Dspark."+setting)
	}
	for _, setting := range catalog {
		arguments = append(arguments, "-Dspark.sql.catalog.iceberg."+strings.TrimPrefix(setting, "iceberg.catalog."))
	}
	peer := newLinePeer(t, "java", append(arguments, "Statements")...)
	peer.command.Dir = dir
	peer.command.Env = append(peer.command.Env, "SPARK_LOCAL_IP=127.0.0.1")
	return &Spark{peer}
}

// smallJava returns the options of a JVM that runs briefly.
func smallJava(temporary string) []string {
	return []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx1g", "-Xverify:none",
		"-Dfile.encoding=UTF-8", "-Djava.io.tmpdir=" + temporary}
}

// TrySQL runs a statement. It returns sorted rows, each as Spark's JSON with sorted keys.
func (s *Spark) TrySQL(statement string) ([]string, error) {
	return normalRows(s.peer.call("sql", statement))
}

// SQL is TrySQL that must succeed.
func (s *Spark) SQL(t *testing.T, statement string) []string {
	t.Helper()
	rows, err := s.TrySQL(statement)
	must(t, err)
	return rows
}
