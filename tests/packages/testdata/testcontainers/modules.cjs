// Starts the image with Node's module in both modes, and runs round-trip with its address.
const { execFileSync } = require("node:child_process");
const { KafkaContainer } = require("@testcontainers/kafka");

async function main() {
  for (const container of [new KafkaContainer("troupe-kafka:8.0.0"), new KafkaContainer("troupe-kafka:7.6.0")]) {
    // Podman 4 lists the image's own port as unbound, and the library would wait for it.
    const kafka = await container.withExposedPorts(9092).start();
    // Version 12 of the module does not wait for the broker. The image's health check does.
    await kafka.exec(["troupe", "kafka-image", "health"]);
    execFileSync("round-trip", [`${kafka.getHost()}:${kafka.getMappedPort(9093)}`], { stdio: "inherit" });
    await kafka.stop();
  }
}

main();
