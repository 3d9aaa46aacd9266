// The npm package redlock on ioredis, against the server at HOST:PORT.
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const Redlock = require("redlock");

async function main() {
  const client = new Redis(`redis://${process.argv[2]}`);
  const redlock = new Redlock([client], { driftFactor: 0.01, retryCount: 0 });
  redlock.on("clientError", assert.ifError);
  for (const names of [["locks:account:322456"], ["a", "b", "c", "d", "e"]]) {
    let lock = await redlock.lock(names, 300000);
    await assert.rejects(redlock.lock(["other", names[0]], 1000), Redlock.LockError);
    lock = await lock.extend(900000);
    assert.ok((await client.pttl(names.at(-1))) > 300000);
    await lock.unlock();
    assert.equal(await client.exists("other", ...names), 0);
  }
  await redlock.quit();
}

main();
