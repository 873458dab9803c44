// The driver of KafkaJS. main.go describes its roles and its output.
const {createInterface} = require('node:readline');
const {text} = require('node:stream/consumers');
const {ConfigResourceTypes, Kafka, logLevel} = require('kafkajs');

// An idle connection of KafkaJS 2.2.4 keeps setting a negative timeout. Node.js takes that for a
// millisecond, so twenty drivers would occupy a processor.
const {setTimeout: nativeSetTimeout} = globalThis;
globalThis.setTimeout = (run, delay, ...rest) => nativeSetTimeout(run, delay < 0 ? 250 : delay, ...rest);

const [role, bootstrap, name] = process.argv.slice(2);
const kafka = new Kafka({brokers: bootstrap.split(','), logLevel: logLevel.ERROR});
const print = (line) => process.stdout.write(`${line}\n`);
const report = (key, request) => request.then(() => print(`ack ${key}`), (error) => print(`error ${error}`));

async function produce() {
  const producer = kafka.producer();
  await producer.connect();
  const sends = [];
  for await (const line of createInterface({input: process.stdin})) {
    const [key, value, timestamp] = line.split(' ');
    const message = {key, value: value === '-' ? null : value, timestamp: timestamp === '0' ? undefined : timestamp};
    sends.push(report(key, producer.send({topic: name, messages: [message]})));
  }
  await Promise.all(sends);
  process.exit();
}

async function alter() {
  const admin = kafka.admin();
  await admin.connect();
  const configEntries = [{name: 'max.message.bytes', value: '5000000'}];
  await report(name, admin.alterConfigs({resources: [{type: ConfigResourceTypes.TOPIC, name, configEntries}]}));
  process.exit();
}

async function consume() {
  const consumer = kafka.consumer({groupId: name, metadataMaxAge: role === 'watch' ? 5000 : undefined});
  const inputClosed = text(process.stdin);
  consumer.on(consumer.events.CRASH, ({payload}) => print(`error ${payload.error}`));
  process.on('SIGTERM', () => consumer.disconnect().then(() => process.exit()));
  await consumer.connect();
  await consumer.subscribe({topics: [name]});
  await consumer.run({
    async eachMessage({message, heartbeat}) {
      print(`record ${message.value}`);
      if (`${message.value}` === 'busy') {
        // KafkaJS leaves the heartbeats of a long handler to the application.
        const heartbeats = setInterval(() => heartbeat().catch((error) => print(`error ${error}`)), 3000);
        await inputClosed;
        clearInterval(heartbeats);
      }
    },
  });
}

(({produce, alter})[role] ?? consume)();
