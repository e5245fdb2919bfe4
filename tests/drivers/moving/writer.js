// Writes at QUORUM until standard input ends; see ../moving_test.py.
const { Client, types } = require('cassandra-driver');

async function main() {
  const client = new Client({ contactPoints: [process.argv[2]], localDataCenter: 'datacenter1' });
  await client.connect();
  let ended = false;
  process.stdin.on('end', () => { ended = true; }).resume();
  const options = { prepare: true, consistency: types.consistencies.quorum, isIdempotent: true };
  let written = 0;
  let failed = 0;
  console.log('started');
  while (!ended) {
    try {
      await client.execute("INSERT INTO k.t (driver, id) VALUES ('javascript', ?)", [written], options);
      written++;
    } catch (error) {
      failed++;
      console.error(error.message);
    }
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  const hosts = client.hosts.values().filter((host) => host.isUp()).map((host) => host.address.split(':')[0]);
  console.log([written, failed, ...hosts.sort()].join(' '));
  await client.shutdown();
}

main();
