// The npm package simple-redis-mutex on node-redis, against the server at HOST:PORT.
const assert = require("node:assert/strict");
const { createClient } = require("redis");
const { lock, tryLock } = require("simple-redis-mutex");

async function main() {
  const client = await createClient({ url: `redis://${process.argv[2]}/1` }).connect();
  const name = "payouts/" + "n".repeat(200);
  // Neither an expiry nor a poll comes within the test, so only the message can wake a waiter.
  const options = { timeout: 9000000, pollingInterval: 9000000 };
  let release = await lock(client, name, options);
  for (let token = 2; token <= 4; ++token) {
    assert.equal((await tryLock(client, name, options))[0], false);
    const next = lock(client, name, options);
    while ((await client.publish("@simple-redis-mutex:locks-releases", "{}")) === 0);
    await release.refreshTimeout();
    await release();
    release = await next;
    assert.equal(release.fencingToken, token);
  }
  await release();
  assert.deepEqual(await client.sendCommand(["CASBOOK.LOCKS", "PREFIX", "@simple-redis-mutex:lock-"]), []);
  process.exit(0);
}

main();
