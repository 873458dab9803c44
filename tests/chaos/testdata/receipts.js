// Sends a receipt for each payment. KafkaJS repeats a write whose response was lost, and its
// producer is not idempotent by default.
//
// usage: node receipts.js faulty|fixed
const {Kafka, Partitioners, logLevel} = require('kafkajs');
const {setTimeout: sleep} = require('node:timers/promises');

const fixed = process.argv[2] === 'fixed';
const kafka = new Kafka({clientId: 'receipts', brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: logLevel.WARN});
const consumer = kafka.consumer({groupId: 'service'});
const producer = kafka.producer({
  createPartitioner: Partitioners.DefaultPartitioner,
  ...(fixed && {idempotent: true, maxInFlightRequests: 1, retry: {retries: 10}}),
});

async function main() {
  consumer.on(consumer.events.CRASH, ({payload}) => payload.restart || process.exit(1));
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({topic: 'payments'});
  await consumer.run({
    eachMessage: async ({message}) => {
      await sleep(20);
      await producer.send({topic: 'receipts', messages: [{key: message.key, value: message.value}]});
    },
  });
}

main();
