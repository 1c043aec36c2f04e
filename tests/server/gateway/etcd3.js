// Uses npm's etcd3, unchanged, with each part that its README shows. Ends with 0 if every answer is right.
//
//     NODE_PATH=... node etcd3.js HOST:PORT,HOST:PORT,...
'use strict';
const assert = require('assert');
const { Etcd3 } = require('etcd3');

const once = (emitter, name) => new Promise((resolve) => emitter.once(name, resolve));

async function keys(client) {
  await client.put('foo').value('bar');
  assert.strictEqual(await client.get('foo').string(), 'bar');
  await client.put('n').value(7);
  assert.strictEqual(await client.get('n').number(), 7);
  assert.strictEqual(await client.get('nothing'), null);
  assert.strictEqual(await client.get('foo').exists(), true);
  assert.deepStrictEqual(await client.getAll().prefix('f').strings(), { foo: 'bar' });
  assert.deepStrictEqual((await client.getAll().sort('Key', 'Ascend').limit(1).keys()), ['foo']);
  assert.strictEqual(await client.getAll().count(), 2);
  const space = client.namespace('space/');
  await space.put('k').value('v');
  assert.strictEqual(await client.get('space/k').string(), 'v');
  await space.delete().all();
  assert.strictEqual((await client.delete().key('n')).deleted, '1');
}

async function transactions(client) {
  const swap = () => client.if('foo', 'Value', '==', 'bar').then(client.put('foo').value('baz')).else(client.get('foo')).commit();
  assert.strictEqual((await swap()).succeeded, true);
  assert.strictEqual((await swap()).succeeded, false);
  await client.put('sum').value(0);
  const add = () => client.stm({ retries: 100 }).transact(async (tx) => tx.put('sum').value((await tx.get('sum').number()) + 1));
  await Promise.all(Array.from({ length: 5 }, add));
  assert.strictEqual(await client.get('sum').number(), 5);
}

async function watches(client) {
  const watcher = await client.watch().prefix('w/').create();
  const put = once(watcher, 'put');
  await client.put('w/1').value('x');
  assert.strictEqual((await put).value.toString(), 'x');
  const gone = once(watcher, 'delete');
  await client.delete().key('w/1');
  assert.strictEqual((await gone).key.toString(), 'w/1');
  await watcher.cancel();
}

async function leases(client) {
  const lease = client.lease(10);
  await lease.put('leased').value('x');
  await lease.keepaliveOnce();
  assert.strictEqual(await client.get('leased').string(), 'x');
  await lease.revoke();
  assert.strictEqual(await client.get('leased').exists(), false);
}

async function queues(client) {
  let inside = 0;
  const work = async () => {
    assert.strictEqual(++inside, 1);
    await client.get('foo');
    inside--;
  };
  await client.lock('door').do(work);
  const lock = client.lock('door');
  await lock.acquire();
  await assert.rejects(client.lock('door').acquire());
  await lock.release();

  const election = client.election('boss', 10);
  const campaign = election.campaign('me');
  await once(campaign, 'elected');
  assert.strictEqual(await election.leader(), 'me');
  const observer = await election.observe();
  assert.strictEqual(observer.leader() || (await once(observer, 'change')), 'me');
  await observer.cancel();
  await campaign.resign();
}

async function members(client) {
  const { members: all } = await client.cluster.memberList({});
  assert(all.length > 0 && all.every((member) => member.clientURLs.length === 1));
  assert((await client.maintenance.status({})).version.startsWith('3.'));
}

async function main() {
  const client = new Etcd3({ hosts: process.argv[2].split(',').map((host) => `http://${host}`) });
  for (const part of [keys, transactions, watches, leases, queues, members]) {
    await part(client);
    console.log(part.name, 'right');
  }
  client.close();
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
