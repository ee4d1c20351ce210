// Tests keys, leases, locks, elections and watches with the gRPC client etcd3 (npm).
const assert = require('node:assert');
const { Etcd3, EtcdLockFailedError } = require('etcd3');

async function run(client) {
  await client.put('js/key').value('one');
  assert.equal(await client.get('js/key').string(), 'one');

  const watch = await client.watch().prefix('js/w').create();
  const seen = [];
  const all = new Promise((done) => {
    watch.on('put', (event) => seen.push(event.value.toString()) === 3 && done());
  });
  for (const at of [0, 1, 2]) await client.put(`js/w${at}`).value(at);
  await all;
  assert.deepEqual(seen, ['0', '1', '2']);
  await watch.cancel();

  const lock = client.lock('js');
  await lock.acquire();
  await assert.rejects(client.lock('js').acquire(), EtcdLockFailedError);
  await lock.release();

  const election = client.election('js');
  const campaign = election.campaign('me');
  await new Promise((done) => campaign.on('elected', done));
  assert.equal(await election.leader(), 'me');
  await campaign.resign();

  const lease = client.lease(10);
  await lease.put('js/mortal').value('x');
  await lease.revoke();
  assert.equal(await client.get('js/mortal'), null);
}

const client = new Etcd3({ hosts: process.argv[2].split(',').map((one) => `http://${one}`) });
run(client).then(
  () => {
    client.close();
    console.log('holds: etcd3 1.1.2 (JavaScript)');
  },
  (error) => {
    console.error(error);
    process.exit(1);
  },
);
